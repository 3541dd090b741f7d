/** Checks the objects that a resource returns, and completes them with the recorded values that they must not lose. */

import type { Path } from "./diagnostics.ts";
import { recordedElements } from "./lists.ts";
import { type Attribute, isNullable, isProvided, nestedAttributes, type Type } from "./schema.ts";
import { conform, conformAttribute, type Entries, elementPath, knownPart, mapElements, mapEntries, part, UNKNOWN, type Value } from "./values.ts";

/** An object that the provider's code has returned, and what is already known about that object. */
export interface ReturnedObject {
  /** The function that the object comes from. */
  readonly origin: "create" | "read" | "update" | "partial";
  /** The object has not been checked yet. */
  readonly object: Entries;
  /** The values to keep. It is null for a new object or element, and an attribute that is unknown in it has no value to keep. */
  readonly record: Value;
  /** Whether the lists in `record` are already in the order of those in `object`, as the lists of a plan are. */
  readonly isAligned: boolean;
  readonly path: Path;
}

/** The value to record for one attribute of a returned object. Throws if the value is unsuitable, or if the provider has forgotten it. */
export function acceptAttribute(returned: ReturnedObject, attribute: Attribute, name: string): Value {
  const { origin, object, record, path } = returned;
  if (attribute.writeOnly) {
    return null;
  }
  if (keepsRecordedValue(returned, attribute, name)) {
    return knownPart(part(record, name));
  }

  const value = part(object, name);
  if (value === null || !mayKeepNestedValues(origin, attribute.type)) {
    return conformAttribute(attribute, object, name, origin === "partial" ? "partial" : "result", path);
  }

  // The plan does not fix the order of a list that the provider computes.
  const isAligned = returned.isAligned && !isProvided(attribute);
  return acceptNested(attribute.type, value, { origin, record: part(record, name), isAligned, path: [...path, name] });
}

/** Accepts an object, or a collection of objects. */
function acceptNested(type: Type, value: Value, known: Omit<ReturnedObject, "object">): Value {
  // This throws unless the value has the shape of its type. It cannot be the result, because it turns a missing attribute into null.
  const checked = conform(type, value, "partial", known.path);
  if (type.kind === "object") {
    return mapEntries(type.attributes, (attribute, name) => acceptAttribute({ ...known, object: value as Entries }, attribute, name));
  }
  if (!("element" in type)) {
    return checked;
  }

  const records = known.isAligned ? known.record : recordedElements(type, known.record, checked);
  return mapElements(value, (element, key) =>
    acceptNested(type.element, element, { ...known, record: part(records, key), path: elementPath(type, known.path, key) }),
  );
}

function keepsRecordedValue({ origin, object, record, path }: ReturnedObject, attribute: Attribute, name: string): boolean {
  const value = part(object, name);
  const recorded = part(record, name);
  const hasRecord = record !== null && recorded !== UNKNOWN;
  const isExplicitNull = value === null && isNullable(attribute) && Object.hasOwn(object, name) && object[name] === null;
  const isLeftOut = value === null && !isExplicitNull;

  // A create has to return the secret, unless it has passed the secret to `partial`. So does an update for a new element.
  if (attribute.issuedOnce && isEmpty(value)) {
    return origin === "create" ? recorded !== null : origin !== "update" || hasRecord;
  }

  switch (origin) {
    case "create":
      return false;
    case "read":
      // What the record lacks may stay missing, such as a password that the service does not reveal after an import.
      return path.length === 0 && value === null && recorded === null;
    case "update":
      return isLeftOut && hasRecord && isProvided(attribute);
    case "partial":
      // An empty string is a stand-in for an ID that is not known yet.
      return isProvided(attribute) ? isLeftOut || (attribute.identity === true && value === "") : isLeftOut && path.length === 0;
  }
}

/** Matching elements with their records is slow for long lists, so it is skipped if no nested attribute could keep a value. */
function mayKeepNestedValues(origin: ReturnedObject["origin"], type: Type): boolean {
  const keepsComputed = origin === "update" || origin === "partial";
  return Object.values(nestedAttributes(type) ?? {}).some(
    (attribute) => attribute.issuedOnce || (keepsComputed && isProvided(attribute)) || mayKeepNestedValues(origin, attribute.type),
  );
}

function isEmpty(value: Value): boolean {
  return value === null || value === "" || (typeof value === "object" && Object.keys(value).length === 0);
}
