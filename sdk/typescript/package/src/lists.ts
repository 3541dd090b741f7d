/** Finds the recorded element for each element of a list, so that a kept value such as an ID follows its element. */

import { withCanonicalJson } from "./json-text.ts";
import { type Attribute, innermostType, isProvided, type Type } from "./schema.ts";
import { fingerprint, isEntries, isList, mapElements, mapEntries, part, type Value } from "./values.ts";

type Named = readonly [name: string, attribute: Attribute];

/** The record with its lists, at every depth, in the order of `desired`, and null for each new element. */
export function aligned(type: Type, prior: Value, desired: Value): Value {
  if (type.kind === "object" && isEntries(prior)) {
    return mapEntries(type.attributes, (attribute, name) => aligned(attribute.type, part(prior, name), part(desired, name)));
  }
  if (!("element" in type)) {
    return prior;
  }
  return mapElements(recordedElements(type, prior, desired), (inner, key) => aligned(type.element, inner, part(desired, key)));
}

/** Like {@link aligned}, for the elements of one collection. Those of a map are already paired by their keys. */
export function recordedElements(type: Type, prior: Value, desired: Value): Value {
  if ("element" in type && type.element.kind === "object" && isList(prior) && isList(desired)) {
    return counterparts(Object.entries(type.element.attributes), prior, desired);
  }
  return prior;
}

/** A value without the nested attributes that its configuration does not decide. */
function configuredPart(type: Type, value: Value): Value {
  if (type.kind === "object" && isEntries(value)) {
    return mapEntries(type.attributes, (inner, name) =>
      isProvided(inner) || inner.writeOnly ? null : configuredPart(inner.type, part(value, name)),
    );
  }
  return "element" in type ? mapElements(value, (element) => configuredPart(type.element, element)) : value;
}

function keyOf(attributes: readonly Named[], element: Value): string {
  return attributes.map(([name, { type }]) => fingerprint(type, withCanonicalJson(type, configuredPart(type, part(element, name))))).join();
}

/** The positions of the elements, grouped by their values for some attributes. */
function positionsByKey(elements: readonly Value[], attributes: readonly Named[]): Map<string, number[]> {
  const groups = new Map<string, number[]>();
  elements.forEach((element, position) => {
    const key = keyOf(attributes, element);
    const group = groups.get(key) ?? [];
    group.push(position);
    groups.set(key, group);
  });
  return groups;
}

/** Pairs desired elements with recorded ones, in several rounds. Each recorded element is used at most once. */
class ElementPairing {
  /** The record of each desired element that is decided, by its position. It is null if the element is known to be new. */
  readonly records = new Map<number, Value>();
  readonly #usedRecords = new Set<number>();

  constructor(
    readonly recorded: readonly Value[],
    readonly desired: readonly Value[],
  ) {}

  /** Pairs the remaining elements that agree in all of `attributes`, in their order. */
  pairBy(attributes: readonly Named[], mayPair: (key: string, element: Value) => boolean = () => true): void {
    const candidates = positionsByKey(this.recorded, attributes);
    this.desired.forEach((element, position) => {
      const key = keyOf(attributes, element);
      if (this.records.has(position) || !mayPair(key, element)) {
        return;
      }
      const match = candidates.get(key)?.find((candidate) => !this.#usedRecords.has(candidate));
      if (match !== undefined) {
        this.records.set(position, this.recorded[match] ?? null);
        this.#usedRecords.add(match);
      }
    });
  }

  /** Pairs the elements that have an identity by that identity alone. Those without a match are new. */
  pairByIdentity(identity: readonly Named[]): void {
    const hasIdentity = (element: Value) => identity.every(([name, attribute]) => !isProvided(attribute) || part(element, name) !== null);
    this.pairBy(identity, (_, element) => hasIdentity(element));
    this.desired.forEach((element, position) => {
      if (hasIdentity(element) && !this.records.has(position)) {
        this.records.set(position, null);
      }
    });
  }

  /** Pairs the elements by a value of one attribute that no other element has, such as a name. */
  pairByUniqueValue(named: Named): void {
    const [name, attribute] = named;
    const sides = [positionsByKey(this.recorded, [named]), positionsByKey(this.desired, [named])];
    const unset = keyOf([named], { [name]: (attribute.default ?? null) as Value });
    this.pairBy([named], (key) => key !== unset && sides.every((side) => side.get(key)?.length === 1));
  }
}

function counterparts(attributes: readonly Named[], recorded: readonly Value[], desired: readonly Value[]): Value[] {
  const pairing = new ElementPairing(recorded, desired);

  // A result has the whole identity of an element, but a configuration lacks the computed parts of it.
  const identity = attributes.filter(([, attribute]) => attribute.identity);
  const configuredIdentity = identity.filter(([, attribute]) => !isProvided(attribute));
  if (identity.length > configuredIdentity.length) {
    pairing.pairByIdentity(identity);
  }
  if (configuredIdentity.length > 0) {
    pairing.pairByIdentity(configuredIdentity);
  } else {
    pairByResemblance(pairing, comparableAttributes(attributes, desired));
  }
  return desired.map((_, position) => pairing.records.get(position) ?? null);
}

/** The attributes that tell elements without an identity apart. */
function comparableAttributes(attributes: readonly Named[], desired: readonly Value[]): Named[] {
  // A value that the service has chosen, such as a status, counts only in a list of which the user configures nothing.
  const isWhollyComputed = attributes.every(([, { mode }]) => mode === "computed");
  return attributes.filter(([name, attribute]) => {
    if (attribute.writeOnly || attribute.issuedOnce || (attribute.mode === "computed" && !isWhollyComputed)) {
      return false;
    }
    return !isProvided(attribute) || desired.every((element) => part(element, name) !== null);
  });
}

function pairByResemblance(pairing: ElementPairing, attributes: readonly Named[]): void {
  pairing.pairBy(attributes);

  // The remaining elements are edited or new. Next to required attributes, an option does not name an element.
  const required = attributes.filter(([, { mode }]) => mode === "required");
  for (const named of required.length > 0 ? required : attributes) {
    if (canNameElement(named[1].type)) {
      pairing.pairByUniqueValue(named);
    }
  }

  // Several required attributes may name an element together, as a port and a protocol do.
  if (required.some(([, { type }]) => canNameElement(type))) {
    pairing.pairBy(required);
  }
}

/** A flag or an enum has so few values that a new element easily has the same one as a removed element. */
function canNameElement(attributeType: Type): boolean {
  const type = innermostType(attributeType);
  if (type.kind === "object") {
    return Object.values(type.attributes).some((attribute) => !isProvided(attribute) && canNameElement(attribute.type));
  }
  return type.kind !== "boolean" && !("choices" in type);
}
