/** Checks a provider's definition, and describes it in the schema format of the component protocol. */

import { stringifyJson } from "./json.ts";
import type { AnyDescribed, AnyProvider, AnyResource } from "./provider.ts";
import { type Attribute, type Attributes, isProvided, nestedAttributes, type Type } from "./schema.ts";
import { conform, type Entries, mapEntries, type Value } from "./values.ts";

/** Where an attribute is, which limits the options that can work. */
interface Place {
  readonly name: string;
  readonly owner: "provider" | "resource" | "data source";
  readonly within?: "object" | "set";
}

const DAY = 24 * 60 * 60;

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
      ...documented.map(([name, { attributes = {} }]) => [`docs.${name}`, { attributes: Object.fromEntries(docs(attributes)) }]),
      ...Object.entries(provider.resources ?? {}).flatMap(([name, { relations, formerNames }]) =>
        relations || formerNames ? [[name, { ...(relations && { relations }), ...(formerNames && { former_names: formerNames }) }]] : [],
      ),
    ]),
  };
}

/** The defaults and replacements that `pravo provider docs` shows, by the path of their attribute. */
function docs(attributes: Attributes, prefix = ""): [string, Entries][] {
  return Object.entries(attributes).flatMap(([name, attribute]) => {
    const isShown = attribute.default !== undefined && !attribute.sensitive;
    const entry = { default: isShown ? stringifyJson(attribute.default) : null, forces_replacement: attribute.replace === true };
    const own: [string, Entries][] = isShown || entry.forces_replacement ? [[prefix + name, entry]] : [];
    return [...own, ...(attribute.sensitive ? [] : docs(nestedAttributes(attribute.type) ?? {}, `${prefix}${name}.`))];
  });
}

function describeResource(resource: AnyResource, name: string): Entries {
  const { version = 0, timeoutSeconds = null, repeatable = false } = resource;
  const attributes = Object.entries(resource.attributes);
  const updatable = attributes.find(([, { mode, replace, writeOnly }]) => mode !== "computed" && replace !== true && !writeOnly);
  if (updatable && !resource.update) {
    throw new TypeError(`${name}: ${updatable[0]} can change, so implement update or set replace: true`);
  }
  if (timeoutSeconds !== null && !(Number.isInteger(timeoutSeconds) && timeoutSeconds >= 1 && timeoutSeconds <= DAY)) {
    throw new TypeError(`${name}: timeoutSeconds must be a whole number between 1 and ${DAY}`);
  }
  return {
    version,
    block: describeBlock(resource, { name, owner: "resource" }),
    identity: attributes.filter(([, { identity }]) => identity).map(([attribute]) => attribute),
    paths: [],
    repeatable,
    apply_seconds: timeoutSeconds,
  };
}

function describeBlock({ attributes = {}, description = "", deprecated }: AnyDescribed, place: Place): Entries {
  return { attributes: describeAttributes(attributes, place), description, deprecated: deprecated ?? null };
}

function describeAttributes(attributes: Attributes, parent: Place): Entries {
  return mapEntries(attributes, (attribute, name) => {
    const place = { ...parent, name: `${parent.name}.${name}` };
    const problem = problemOf(attribute, place);
    if (problem) {
      throw new TypeError(`${place.name}: ${problem}`);
    }
    conform(attribute.type, attribute.default, "partial", [`the default of ${place.name}`]);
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

function problemOf(attribute: Attribute, { owner, within }: Place): string | undefined {
  const { replace, keepPrior, identity, writeOnly } = attribute;
  if (owner !== "resource" && (replace || keepPrior || identity || writeOnly)) {
    return "replace, keepPrior, identity and writeOnly work only in a resource";
  }
  if (attribute.equivalent && (owner !== "resource" || identity || writeOnly || within === "set")) {
    return "equivalent works only in a resource, and not with identity or writeOnly, or inside the elements of a set";
  }
  if (owner === "provider" && isProvided(attribute)) {
    return "a provider's configuration cannot have computed attributes";
  }
  if (within && (identity || writeOnly)) {
    return "identity and writeOnly work only on top-level attributes";
  }
  if (within === "set" && owner === "resource" && (replace || isProvided(attribute))) {
    return "the elements of a set cannot be matched with recorded ones, so use a list or a map for replace and computed attributes";
  }
  return writeOnly && (replace || identity || attribute.default !== undefined) ? "writeOnly excludes replace, identity and default" : undefined;
}

function describeKind(type: Type, place: Place): Value {
  const nested = nestedAttributes(type);
  if (nested === undefined) {
    return { type: describeType(type, place) };
  }
  const within = type.kind === "set" ? "set" : (place.within ?? "object");
  return { nested: [type.kind === "object" ? "single" : type.kind, describeAttributes(nested, { ...place, within })] };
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
