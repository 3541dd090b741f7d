/** Plans a resource from its schema, as the Rust SDK and Terraform's plugin framework do. */

import type { Path } from "./diagnostics.ts";
import { aligned } from "./lists.ts";
import { type Attribute, isProvided, nestedAttributes, type Type } from "./schema.ts";
import { conform, equal, expose, isEntries, isKnown, mapElements, mapEntries, part, UNKNOWN, type Value } from "./values.ts";

/** Returns an attribute's new value, or `undefined` to keep the value and descend into it. */
type Rule = (attribute: Attribute, value: Value, other: Value) => Value | undefined;

/** Applies a rule to every attribute at every depth. Nested objects are paired with those of `other` by index or key. */
function rewrite(type: Type, value: Value, other: Value, rule: Rule): Value {
  if (type.kind === "object" && isEntries(value)) {
    return mapEntries(type.attributes, (attribute, name) => {
      const ruled = rule(attribute, part(value, name), part(other, name));
      return ruled === undefined ? rewrite(attribute.type, part(value, name), part(other, name), rule) : ruled;
    });
  }
  return "element" in type ? mapElements(value, (element, key) => rewrite(type.element, element, part(other, key), rule)) : value;
}

/** A configuration with defaults for the attributes that are not set. */
export function withDefaults(type: Type, config: Value): Value {
  return rewrite(type, config, null, (attribute, value) =>
    value === null && attribute.default !== undefined
      ? withDefaults(attribute.type, conform(attribute.type, attribute.default, "partial"))
      : undefined,
  );
}

/** A plan with the write-only values, which are only in the configuration. */
export function withWriteOnly(type: Type, planned: Value, config: Value): Value {
  return rewrite(type, planned, withDefaults(type, config), (attribute, _, configured) => (attribute.writeOnly ? configured : undefined));
}

/** If anything differs from the record, computed attributes that are not configured become unknown, unless they keep their value. */
export function planObject(type: Type, prior: Value, config: Value): Value {
  const desired = withDefaults(type, config);
  const counterparts = aligned(type, prior, desired);
  const fill = (keeps: (attribute: Attribute, recorded: Value) => boolean) =>
    rewrite(type, desired, counterparts, (attribute, value, recorded) => {
      if (attribute.writeOnly) {
        return null;
      }
      if (value !== null || !isProvided(attribute)) {
        return undefined;
      }
      return keeps(attribute, recorded) ? recorded : UNKNOWN;
    });
  const unchanged = fill(() => true);
  if (equal(type, unchanged, prior)) {
    return prior;
  }
  return fill(({ keepPrior, identity, replace }, recorded) => recorded !== null && Boolean(keepPrior || identity || replace));
}

/** The paths of the changes that force a replacement. A change within a list or map is reported for the whole collection. */
export function replacements(type: Type, prior: Value, config: Value, planned: Value, path: Path = []): Path[] {
  if (type.kind === "object") {
    return Object.entries(type.attributes).flatMap(([name, attribute]) => {
      const [before, configured, after] = [part(prior, name), part(config, name), part(planned, name)];
      // A value that the provider has yet to compute is not a change of the configuration.
      if (equal(attribute.type, after, before) || (configured === null && after === UNKNOWN)) {
        return [];
      }
      return forces(attribute, before, after) ? [[...path, name]] : replacements(attribute.type, before, configured, after, [...path, name]);
    });
  }
  if (!("element" in type) || nestedAttributes(type) === undefined) {
    return [];
  }
  const keys = [prior, planned].flatMap((value) => (typeof value === "object" ? Object.keys(value ?? {}) : []));
  const isForced = (key: string) => replacements(type.element, part(prior, key), part(config, key), part(planned, key)).length > 0;
  return keys.some(isForced) ? [path] : [];
}

/** A function cannot decide about an unknown value. If it asks for a replacement once the value is known, pravo stops the apply. */
function forces({ replace, type }: Attribute, prior: Value, planned: Value): boolean {
  if (typeof replace !== "function") {
    return replace === true;
  }
  return isKnown(planned) && replace(expose(type, prior, "planned") as never, expose(type, planned, "planned") as never);
}
