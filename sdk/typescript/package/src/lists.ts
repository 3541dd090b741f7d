/** Finds the recorded element for each element of a list, so that a kept value such as an ID follows its element. */

import { type Attribute, isProvided, type Type } from "./schema.ts";
import { fingerprint, isEntries, isList, mapElements, mapEntries, part, type Value } from "./values.ts";

type Named = readonly [name: string, attribute: Attribute];

/** The record with its lists in the order of `desired`, and null for each new element. */
export function aligned(type: Type, prior: Value, desired: Value): Value {
  if (type.kind === "object" && isEntries(prior)) {
    return mapEntries(type.attributes, (attribute, name) => aligned(attribute.type, part(prior, name), part(desired, name)));
  }
  if (!("element" in type)) {
    return prior;
  }
  const { element } = type;
  const ordered =
    element.kind === "object" && isList(prior) && isList(desired) ? counterparts(Object.entries(element.attributes), prior, desired) : prior;
  return mapElements(ordered, (inner, key) => aligned(element, inner, part(desired, key)));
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
  return attributes.map(([name, { type }]) => fingerprint(type, configuredPart(type, part(element, name)))).join();
}

function groups(elements: Iterable<Value>, attributes: readonly Named[]): Map<string, Value[]> {
  const found = new Map<string, Value[]>();
  for (const element of elements) {
    const key = keyOf(attributes, element);
    const group = found.get(key) ?? [];
    group.push(element);
    found.set(key, group);
  }
  return found;
}

function counterparts(attributes: readonly Named[], old: readonly Value[], desired: readonly Value[]): Value[] {
  const unused = new Set(old);
  const found: Value[] = desired.map(() => null);
  const pairBy = (naming: readonly Named[], isTelling: (key: string) => boolean) => {
    const waiting = groups(unused, naming);
    desired.forEach((element, index) => {
      const key = keyOf(naming, element);
      const match = found[index] === null && isTelling(key) ? waiting.get(key)?.shift() : undefined;
      if (match !== undefined) {
        found[index] = match;
        unused.delete(match);
      }
    });
  };
  // A computed attribute tells elements apart only if all of them configure it.
  const configured = attributes.filter(
    ([name, attribute]) => !attribute.writeOnly && (!isProvided(attribute) || desired.every((element) => part(element, name) !== null)),
  );
  pairBy(configured, () => true);

  // An edited element is recognised by a value that no other element has, such as its name. A flag is no such value, and neither is an
  // option next to required attributes.
  const required = configured.filter(([, attribute]) => attribute.mode === "required");
  for (const named of (required.length > 0 ? required : configured).filter(([, { type }]) => type.kind !== "boolean")) {
    const sides = [groups(old, [named]), groups(desired, [named])];
    const unset = keyOf([named], { [named[0]]: (named[1].default ?? null) as Value });
    pairBy([named], (key) => key !== unset && sides.every((side) => side.get(key)?.length === 1));
  }

  // Several required attributes may name an element together.
  pairBy(required, () => required.length > 0);
  return found;
}
