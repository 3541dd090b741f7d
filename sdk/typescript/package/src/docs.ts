/** Describes what a schema's types cannot say: the features `docs.…`, which `pravo provider docs` shows and the CUE package enforces. */

import { stringifyJson } from "./json.ts";
import { formatDecimal } from "./numbers.ts";
import type { AnyDescribed, AnyResource } from "./provider.ts";
import { type Attribute, type Attributes, innermostType, nestedAttributes } from "./schema.ts";
import type { Entries } from "./values.ts";

export function describeDocs({ attributes = {}, importId }: AnyDescribed & Pick<AnyResource, "importId">): Entries {
  return {
    attributes: Object.fromEntries(attributeDocs(attributes, "", false)),
    ...(importId !== undefined && { import_id: importId }),
  };
}

/** The entries for attributes at every depth, by their paths. An attribute about which there is nothing to say has no entry. */
function attributeDocs(attributes: Attributes, prefix: string, isWithinSensitive: boolean): [string, Entries][] {
  return Object.entries(attributes).flatMap(([name, attribute]) => {
    const isSensitive = isWithinSensitive || attribute.sensitive === true;
    const entry = describeAttribute(attribute, isSensitive);
    const own: [string, Entries][] = Object.keys(entry).length > 0 ? [[prefix + name, entry]] : [];
    return [...own, ...attributeDocs(nestedAttributes(attribute.type) ?? {}, `${prefix}${name}.`, isSensitive)];
  });
}

function describeAttribute(attribute: Attribute, isSensitive: boolean): Entries {
  const { minimum, maximum } = attribute;
  // The string that the host would make up is not JSON.
  const needsJsonExample = attribute.mode === "required" && attribute.type.kind === "string" && attribute.type.isJsonText === true;
  const example = attribute.example ?? (needsJsonExample ? "{}" : undefined);
  const type = innermostType(attribute.type);
  const choices = type.kind === "string" ? type.choices : undefined;
  return {
    ...(attribute.default !== undefined && !isSensitive && { default: stringifyJson(attribute.default) }),
    ...(attribute.replace === true && { forces_replacement: true }),
    ...(choices && { choices: choices.map((choice) => stringifyJson(choice)) }),
    ...(minimum !== undefined && { minimum: formatDecimal(minimum) }),
    ...(maximum !== undefined && { maximum: formatDecimal(maximum) }),
    ...(example !== undefined && { example: stringifyJson(example) }),
  };
}
