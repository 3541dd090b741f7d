/** Values as the SDK holds them, and their conversion from and to what a provider's code sees. */

import { formatPath, type Path, ProviderError } from "./diagnostics.ts";
import { isSafe, parseExact } from "./numbers.ts";
import { type Attribute, type Attributes, isNullable, isProvided, type Type } from "./schema.ts";

/** A value that is not known until the apply. A provider's code never sees it. */
export const UNKNOWN = Symbol("unknown");

/** A value that matches its type. An object has all of its attributes, and the only symbol is `UNKNOWN`. */
export type Value = null | symbol | boolean | number | bigint | string | readonly Value[] | Entries;

export interface Entries {
  readonly [key: string]: Value;
}

export function isList(value: unknown): value is readonly Value[] {
  return Array.isArray(value);
}

/** Whether a value is an object with properties, and not an array, a `Map`, a promise or the like. */
export function isEntries(value: unknown): value is Entries {
  return Object.prototype.toString.call(value) === "[object Object]";
}

export function mapEntries<T, U>(entries: Readonly<Record<string, T>>, map: (value: T, key: string) => U): Record<string, U> {
  return Object.fromEntries(Object.entries(entries).map(([key, value]) => [key, map(value, key)]));
}

/** An attribute, entry or element. Every part of an unknown value is unknown, and a missing part is null. */
export function part(value: Value, key: string | number): Value {
  if (typeof value !== "object" || value === null) {
    return value === UNKNOWN ? UNKNOWN : null;
  }
  return Object.prototype.propertyIsEnumerable.call(value, key) ? ((value as Entries)[key] ?? null) : null;
}

/** Maps the elements of a list, set or map. Null and unknown stay as they are. */
export function mapElements<T>(value: Value, map: (element: Value, key: string | number) => T): Value | T[] | Record<string, T> {
  if (isList(value)) {
    return Array.from(value, map);
  }
  return isEntries(value) ? mapEntries(value, map) : value;
}

/** The path of an element. Those of a set have no position. */
export function elementPath(type: Type, path: Path, key: string | number): Path {
  return type.kind === "set" ? path : [...path, typeof key === "number" ? key : { key }];
}

export function isKnown(value: Value): boolean {
  return typeof value === "object" && value !== null ? Object.values(value).every(isKnown) : value !== UNKNOWN;
}

/** The value with null in place of everything unknown. */
export function knownPart(value: Value): Value {
  return value === UNKNOWN ? null : mapElements(value, knownPart);
}

/** A string that is the same for equal values. */
export function fingerprint(type: Type, value: Value): string {
  if (typeof value !== "object" || value === null) {
    return typeof value === "string" ? JSON.stringify(value) : String(value);
  }
  if (type.kind === "object") {
    return `{${Object.entries(type.attributes).map(([name, attribute]) => fingerprint(attribute.type, part(value, name)))}}`;
  }
  const element = "element" in type ? type.element : type;
  const label = (key: string) => (type.kind === "set" ? "" : JSON.stringify(key));
  return `[${[...new Set(Object.entries(value).map(([key, inner]) => label(key) + fingerprint(element, inner)))].sort()}]`;
}

/** Whether two values are known and equal. */
export function equal(type: Type, one: Value, other: Value): boolean {
  return isKnown(one) && (one === other || fingerprint(type, one) === fingerprint(type, other));
}

/** Where a value comes from, which decides how strictly it is checked. */
export type Source =
  /** From pravo. It may be incomplete or unknown, and a number may be a decimal string. */
  | "host"
  /** From a test, a default or a stored record. It may be incomplete. */
  | "partial"
  /** From the provider's code. Every attribute must be there. */
  | "result";

/** Checks a value against a type and copies it. Properties that are not attributes are ignored. Errors never quote it: it may be a secret. */
export function conform(type: Type, raw: unknown, source: Source, path: Path = []): Value {
  if (raw === null || raw === undefined || (raw === UNKNOWN && source === "host")) {
    return raw ?? null;
  }
  switch (type.kind) {
    case "boolean":
      return typeof raw === "boolean" ? raw : refuse(path, "must be a boolean");
    case "string":
      return typeof raw === "string" && raw.isWellFormed() ? raw : refuse(path, "must be a string of valid Unicode");
    case "number":
    case "bigint":
      return conformNumber(type.kind, typeof raw === "string" && source === "host" ? parseExact(raw) : raw, path);
    case "object":
      return isEntries(raw)
        ? mapEntries(type.attributes, (attribute, name) => conformAttribute(attribute, raw, name, source, path))
        : refuse(path, "must be an object");
    default:
      if (!(type.kind === "map" ? isEntries(raw) : isList(raw))) {
        refuse(path, type.kind === "map" ? "must be a plain object" : "must be an array");
      }
      return mapElements(raw as Value, (element, key) => {
        const inner = elementPath(type, path, key);
        return conform(type.element, element, source, inner) ?? refuse(inner, "must not contain null");
      });
  }
}

/** Like {@link conform}, for one attribute of the object at `path`. */
export function conformAttribute(attribute: Attribute, object: Entries, name: string, source: Source, path: Path = []): Value {
  if (source === "result" && attribute.writeOnly) {
    return null;
  }
  const value = conform(attribute.type, part(object, name), source, [...path, name]);
  // A forgotten attribute would look like drift, which could replace the object.
  const isForgotten = value === null && source === "result" && !(isNullable(attribute) && Object.hasOwn(object, name));
  return isForgotten ? refuse([...path, name], "is missing from the provider's result") : value;
}

function conformNumber(kind: "number" | "bigint", raw: unknown, path: Path): Value {
  if (kind === "bigint") {
    return typeof raw === "bigint" || Number.isSafeInteger(raw) ? BigInt(raw as bigint | number) : refuse(path, "must be an exact whole number");
  }
  const number = typeof raw === "bigint" ? Number(raw) : raw;
  if (typeof number === "number" && !Number.isFinite(number)) {
    return refuse(path, `must be a finite number, not ${number}`);
  }
  return typeof number === "number" && isSafe(number) ? number : refuse(path, "must be a number that JavaScript can hold without rounding");
}

function refuse(path: Path, problem: string): never {
  throw new ProviderError("Unsuitable value", `${formatPath(path) || "The value"} ${problem}.`, path);
}

/** Copies a value for the provider's code, in the form that `Planned` or `State` describes. */
export function expose(type: Type, value: Value, stage: "planned" | "state", path: Path = []): unknown {
  if (type.kind === "object" && isEntries(value)) {
    return exposeObject(type.attributes, value, stage, path);
  }
  return "element" in type ? mapElements(value, (element, key) => expose(type.element, element, stage, elementPath(type, path, key))) : value;
}

function exposeObject(attributes: Attributes, object: Entries, stage: "planned" | "state", path: Path): object {
  const exposed: Record<string, unknown> = {};
  for (const [name, attribute] of Object.entries(attributes)) {
    const value = part(object, name);
    const isMissing = value === null && !isNullable(attribute);
    if (stage === "state" ? attribute.writeOnly : value === UNKNOWN || (isMissing && isProvided(attribute))) {
      continue;
    }
    if (isMissing) {
      // An imported or partly created object lacks attributes. Failing is better than sending `DELETE /things/null`.
      Object.defineProperty(exposed, name, {
        configurable: true,
        get: () => refuse([...path, name], "is needed, but has not been recorded for this object"),
        set: (value: unknown) => Object.defineProperty(exposed, name, { value, enumerable: true, writable: true }),
      });
    } else {
      exposed[name] = expose(attribute.type, value, stage, [...path, name]);
    }
  }
  return exposed;
}
