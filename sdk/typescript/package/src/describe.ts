/** Checks a provider's definition, and describes it in the schema format of the component protocol. */

import { describeDocs } from "./docs.ts";
import { isSafe } from "./numbers.ts";
import type { AnyDescribed, AnyProvider, AnyResource } from "./provider.ts";
import { type Attribute, type Attributes, innermostType, isProvided, nestedAttributes, type Type } from "./schema.ts";
import { MAX_TIMEOUT_SECONDS, timeoutAttributes } from "./timeouts.ts";
import { conform, type Entries, mapEntries, type Value } from "./values.ts";

/** Where an attribute is, which limits the options that can work. */
interface Place {
  readonly name: string;
  readonly owner: "provider" | "resource" | "data source";
  readonly within?: "object" | "set";
  /** Whether the attribute belongs directly to the objects of a list. */
  readonly isInListElement?: boolean;
}

/** The provider's schema. Throws if the definition cannot work, which fails the build. */
export function describe(provider: AnyProvider, version: string): Entries {
  const documented: [string, AnyDescribed][] = [
    ["provider", provider],
    ...Object.entries(provider.resources ?? {}).map(([name, resource]): [string, AnyDescribed] => [`resource.${name}`, resource]),
    ...Object.entries(provider.dataSources ?? {}).map(([name, source]): [string, AnyDescribed] => [`data.${name}`, source]),
  ];
  return {
    format: 1,
    version,
    ...(provider.concurrent === false && { single_instance: true }),
    provider: describeBlock(provider, { name: "provider", owner: "provider" }),
    resources: mapEntries(provider.resources ?? {}, describeResource),
    data_sources: mapEntries(provider.dataSources ?? {}, (source, name) => ({ block: describeBlock(source, { name, owner: "data source" }) })),
    features: Object.fromEntries([
      ...documented.map(([name, owner]) => [`docs.${name}`, describeDocs(owner)]),
      ...Object.entries(mapEntries(provider.resources ?? {}, describeFeatures)).filter(([, features]) => Object.keys(features).length > 0),
    ]),
  };
}

function describeFeatures({ relations, formerNames, confirmsCreate, userTimeouts }: AnyResource): Entries {
  return {
    ...(relations && { relations }),
    ...(formerNames && { former_names: formerNames }),
    ...(confirmsCreate && { confirms_create: true }),
    ...(userTimeouts && { user_timeouts: true }),
  };
}

function describeResource(resource: AnyResource, name: string): Entries {
  const { version = 0, timeoutSeconds = null, repeatable = false } = resource;
  const attributes = Object.entries(resource.attributes);
  const updatable = attributes.find(([, { mode, replace, writeOnly }]) => mode !== "computed" && replace !== true && !writeOnly);
  if (updatable && !resource.update) {
    throw new TypeError(`${name}: ${updatable[0]} can change, so implement update or set replace: true`);
  }
  if (timeoutSeconds !== null && !(Number.isInteger(timeoutSeconds) && timeoutSeconds >= 1 && timeoutSeconds <= MAX_TIMEOUT_SECONDS)) {
    throw new TypeError(`${name}: timeoutSeconds must be a whole number between 1 and ${MAX_TIMEOUT_SECONDS}`);
  }
  if (resource.userTimeouts && Object.hasOwn(resource.attributes, "timeouts")) {
    throw new TypeError(`${name}: userTimeouts adds a block named timeouts, so no attribute can have that name`);
  }
  if (resource.importId !== undefined && !resource.import) {
    throw new TypeError(`${name}: importId describes the argument of import, so implement import`);
  }

  const place: Place = { name, owner: "resource" };
  return {
    version,
    block: { ...describeBlock(resource, place), ...(resource.userTimeouts && { blocks: { timeouts: describeTimeouts(place) } }) },
    identity: attributes.filter(([, { identity }]) => identity).map(([attribute]) => attribute),
    paths: [],
    repeatable,
    apply_seconds: timeoutSeconds,
  };
}

/** The time limits are a block instead of an attribute, because that is how Terraform's users write them. */
function describeTimeouts(place: Place): Entries {
  const block = describeBlock({ attributes: timeoutAttributes, description: "The time limits of operations on the object." }, place);
  return { nesting: "single", block, min_items: 0, max_items: 0 };
}

function describeBlock({ attributes = {}, description = "", deprecated }: AnyDescribed, place: Place): Entries {
  return { attributes: describeAttributes(attributes, place), description, deprecated: deprecated ?? null };
}

function describeAttributes(attributes: Attributes, parent: Place): Entries {
  return mapEntries(attributes, (attribute, name) => {
    const place = { ...parent, name: `${parent.name}.${name}` };
    const problem = problemOf(attribute, place) ?? problemOfRange(attribute);
    if (problem) {
      throw new TypeError(`${place.name}: ${problem}`);
    }
    conform(attribute.type, attribute.default, "partial", [`the default of ${place.name}`]);
    conform(attribute.type, attribute.example, "partial", [`the example of ${place.name}`]);
    return {
      kind: describeKind(attribute.type, place),
      required: attribute.mode === "required",
      optional: attribute.mode === "optional" || attribute.mode === "optionalComputed",
      computed: isProvided(attribute) || attribute.default !== undefined,
      sensitive: attribute.sensitive ?? false,
      write_only: attribute.writeOnly ?? false,
      description: [attribute.description, describeChoices(attribute.type)].filter(Boolean).join("\n\n"),
      deprecated: attribute.deprecated ?? null,
    };
  });
}

function describeChoices(type: Type): string | undefined {
  if ("element" in type) {
    return describeChoices(type.element);
  }
  const choices = "choices" in type ? type.choices : undefined;
  return choices && `Allowed values: ${choices.map((choice) => `\`${choice}\``).join(", ")}.`;
}

function problemOf(attribute: Attribute, { owner, within, isInListElement }: Place): string | undefined {
  const { replace, keepPrior, identity, writeOnly } = attribute;
  if (attribute.issuedOnce && (owner !== "resource" || attribute.mode !== "computed" || identity)) {
    return "issuedOnce works only on a computed attribute of a resource, and not with identity";
  }
  if (owner !== "resource" && (replace || keepPrior || identity || writeOnly)) {
    return "replace, keepPrior, identity and writeOnly work only in a resource";
  }
  if (attribute.equivalent && (owner !== "resource" || identity || writeOnly || within === "set")) {
    return "equivalent works only in a resource, and not with identity or writeOnly, or inside the elements of a set";
  }
  if (owner === "provider" && isProvided(attribute)) {
    return "a provider's configuration cannot have computed attributes";
  }
  if (within && writeOnly) {
    return "writeOnly works only on top-level attributes";
  }
  if (within && identity && (within === "set" || !isInListElement)) {
    return "identity works only on top-level attributes, and on those of the objects in a list";
  }
  if (within === "set" && owner === "resource" && (replace || isProvided(attribute))) {
    return "the elements of a set cannot be matched with recorded ones, so use a list or a map for replace and computed attributes";
  }
  return writeOnly && (replace || identity || attribute.default !== undefined) ? "writeOnly excludes replace, identity and default" : undefined;
}

function problemOfRange({ type, minimum, maximum }: Attribute): string | undefined {
  const limits = [minimum, maximum].filter((limit) => limit !== undefined);
  if (limits.length > 0 && !["number", "bigint"].includes(innermostType(type).kind)) {
    return "minimum and maximum work only on numbers, and on collections of numbers";
  }
  if (limits.some((limit) => typeof limit !== "bigint" && !isSafe(limit))) {
    return "minimum and maximum must be bigints, or finite numbers that JavaScript can hold without rounding";
  }
  return minimum !== undefined && maximum !== undefined && minimum > maximum ? "minimum is greater than maximum" : undefined;
}

function describeKind(type: Type, place: Place): Value {
  const nested = nestedAttributes(type);
  if (nested === undefined) {
    return { type: describeType(type, place) };
  }
  const within = type.kind === "set" ? "set" : (place.within ?? "object");
  return {
    nested: [type.kind === "object" ? "single" : type.kind, describeAttributes(nested, { ...place, within, isInListElement: type.kind === "list" })],
  };
}

function describeType(type: Type, place: Place): Value {
  if (type.kind === "object") {
    throw new TypeError(`${place.name}: a collection of collections cannot contain objects`);
  }
  if ("element" in type) {
    return { [type.kind]: describeType(type.element, place) };
  }
  return { string: "string", boolean: "bool", number: "number", bigint: "number" }[type.kind];
}
