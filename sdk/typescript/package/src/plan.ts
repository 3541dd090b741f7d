/** Plans a resource from its schema, as the Rust SDK and Terraform's plugin framework do. Add each correction to tests/planning.json. */

import { formatPath, type Path, ProviderError } from "./diagnostics.ts";
import { containsJsonText, withCanonicalJson } from "./json-text.ts";
import { aligned } from "./lists.ts";
import { type Attribute, isProvided, nestedAttributes, type Type } from "./schema.ts";
import { conform, elementPath, equal, expose, isEntries, isKnown, mapElements, mapEntries, part, UNKNOWN, type Value } from "./values.ts";

/** Returns an attribute's new value, or `undefined` to keep the value and descend into it. `otherObject` is the object that `other` is a part of. */
type Rule = (attribute: Attribute, value: Value, other: Value, otherObject: Value) => Value | undefined;

/** Applies a rule to every attribute at every depth. Nested objects are paired with those of `other` by index or key. */
function rewrite(type: Type, value: Value, other: Value, rule: Rule): Value {
  if (type.kind === "object" && isEntries(value)) {
    return mapEntries(type.attributes, (attribute, name) => {
      const ruled = rule(attribute, part(value, name), part(other, name), other);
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

/** A value with the earlier spelling of each attribute that still means the same. */
export function respelled(type: Type, value: Value, earlier: Value): Value {
  return rewrite(type, value, earlier, ({ equivalent, type }, one, other) => {
    const hasJsonText = containsJsonText(type);
    if (!(equivalent || hasJsonText) || [one, other].some((side) => side === null || !isKnown(side)) || equal(type, one, other)) {
      return undefined;
    }

    // pravo accepts either the configured or the recorded value of an attribute, so a list of texts cannot mix the two spellings.
    if (hasJsonText && equal(type, withCanonicalJson(type, one), withCanonicalJson(type, other))) {
      return other;
    }
    return equivalent?.(expose(type, one, "planned") as never, expose(type, other, "planned") as never) ? other : undefined;
  });
}

const keepAll: Rule = (attribute, value, recorded) => (attribute.writeOnly ? null : value === null && isProvided(attribute) ? recorded : undefined);

/** Whether the plan of an update has the recorded value of a computed attribute. */
function isKept({ keepPrior, identity, replace }: Attribute): boolean {
  return Boolean(keepPrior || identity || replace);
}

const keepMarked: Rule = (attribute, value, recorded, recordedObject) => {
  const { type, replace, writeOnly, issuedOnce } = attribute;
  if (writeOnly) {
    return null;
  }
  if (value === null && isProvided(attribute)) {
    // An update may supply a value that the record lacks, but the secret of an imported object stays null.
    const hasValueToKeep = issuedOnce ? recordedObject !== null : recorded !== null;
    return hasValueToKeep && isKept(attribute) ? recorded : UNKNOWN;
  }
  // It is configured as before, but would replace the object if a part of it became unknown.
  return replace === true && equal(type, rewrite(type, value, recorded, keepAll), recorded) ? recorded : undefined;
};

/** If anything differs from the record, computed attributes that are not configured become unknown, unless they keep their value. */
export function planObject(type: Type, prior: Value, config: Value): Value {
  const desired = respelled(type, withDefaults(type, config), prior);
  const counterparts = aligned(type, prior, desired);
  return equal(type, rewrite(type, desired, counterparts, keepAll), prior) ? prior : rewrite(type, desired, counterparts, keepMarked);
}

/** Replaces the unknown values in a plan with the recorded ones that `accepts` allows. A new element has no record, and inherits nothing. */
function fillUnknown(type: Type, planned: Value, record: Value, config: Value, accepts: (attribute: Attribute, recorded: Value) => boolean): Value {
  // The elements are paired as `planObject` has paired them.
  const counterparts = aligned(type, record, respelled(type, withDefaults(type, config), record));
  return rewrite(type, planned, counterparts, (attribute, value, recorded, recordedObject) =>
    value === UNKNOWN && recordedObject !== null && accepts(attribute, recorded) ? recorded : undefined,
  );
}

/** The plan that `update` receives. A kept value is only unknown if the resource's `plan` has left it out, so `update` has to renew it. */
export function plannedForUpdate(type: Type, planned: Value, prior: Value, config: Value): Value {
  return fillUnknown(type, planned, prior, config, (attribute, recorded) => !isKept(attribute) || (recorded === null && !attribute.issuedOnce));
}

/** The object that an update results in if the provider computes nothing anew. */
export function withRecordedValues(type: Type, planned: Value, record: Value, config: Value): Value {
  return fillUnknown(type, planned, record, config, () => true);
}

/** A plan with the computed values in the result of a resource's `plan`. Those that it has removed become unknown. */
export function amended(type: Type, planned: Value, config: Value, result: Value, path: Path = []): Value {
  if (type.kind === "object" && isEntries(planned) && isEntries(result)) {
    return mapEntries(type.attributes, (attribute, name) => {
      const [before, configured, after] = [part(planned, name), part(config, name), part(result, name)];
      if (attribute.writeOnly) {
        return null;
      }
      if (configured !== null || !isProvided(attribute)) {
        return amended(attribute.type, before, configured, after, [...path, name]);
      }
      // The hook does not see an attribute that the record lacks.
      const wasMissing = before === null && !attribute.nullable;
      return result[name] === undefined && !wasMissing ? UNKNOWN : conform(attribute.type, after, "partial", [...path, name]);
    });
  }
  if ((type.kind === "list" || type.kind === "map") && planned && result && Object.keys(planned).length === Object.keys(result).length) {
    return mapElements(planned, (element, key) => amended(type.element, element, part(config, key), part(result, key), elementPath(type, path, key)));
  }
  if (!equal(type, planned, conform(type, result, "partial", path))) {
    throw new ProviderError(
      "The plan differs from the configuration",
      `plan has changed ${formatPath(path)}, but may only set computed values.`,
      path,
    );
  }
  return planned;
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
      // Nor is it one if an edited element of a list has lost its recorded values.
      if (path.some((step) => typeof step === "number") && isKnown(configured) && isOnlyRecomputed(attribute.type, before, after)) {
        return [];
      }
      return forces(attribute, before, after) ? [[...path, name]] : replacements(attribute.type, before, configured, after, [...path, name]);
    });
  }
  if (!("element" in type) || nestedAttributes(type) === undefined) {
    return [];
  }
  const keys = [prior, planned].flatMap((value) => (typeof value === "object" ? Object.keys(value ?? {}) : []));
  const isForced = (key: string) =>
    replacements(type.element, part(prior, key), part(config, key), part(planned, key), [...path, type.kind === "list" ? Number(key) : { key }])
      .length > 0;
  // An unknown collection may also gain an element.
  return keys.some(isForced) || (planned === UNKNOWN && replacements(type.element, null, UNKNOWN, UNKNOWN).length > 0) ? [path] : [];
}

function isOnlyRecomputed(type: Type, prior: Value, planned: Value): boolean {
  const restored = rewrite(type, planned, prior, (_, value, recorded) => (value === UNKNOWN ? recorded : undefined));
  return equal(type, restored, prior);
}

/** A function cannot decide about an unknown value. If it asks for a replacement once the value is known, pravo stops the apply. */
function forces({ replace, type }: Attribute, prior: Value, planned: Value): boolean {
  if (typeof replace !== "function") {
    return replace === true;
  }
  return isKnown(planned) && replace(expose(type, prior, "planned") as never, expose(type, planned, "planned") as never);
}
