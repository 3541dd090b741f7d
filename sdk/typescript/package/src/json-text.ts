/** Compares the values of `t.jsonText` by their meaning. */

import { replaceLiterals } from "./json.ts";
import { canonicalDecimal } from "./numbers.ts";
import type { Type } from "./schema.ts";
import { isEntries, mapElements, mapEntries, part, type Value } from "./values.ts";

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Whether a type has JSON text at any depth. */
export function containsJsonText(type: Type): boolean {
  if (type.kind === "object") {
    return Object.values(type.attributes).some((attribute) => containsJsonText(attribute.type));
  }
  return "element" in type ? containsJsonText(type.element) : type.isJsonText === true;
}

/** Replaces each JSON text in a value with a string that is the same for all of its spellings. The result is only good for comparing. */
export function withCanonicalJson(type: Type, value: Value): Value {
  if (type.kind === "object") {
    return isEntries(value) ? mapEntries(type.attributes, (attribute, name) => withCanonicalJson(attribute.type, part(value, name))) : value;
  }
  if ("element" in type) {
    return mapElements(value, (element) => withCanonicalJson(type.element, element));
  }
  // A service may return text that is not JSON. Such a text equals only itself.
  return type.isJsonText && typeof value === "string" && isJson(value) ? canonicalJson(value) : value;
}

function canonicalJson(text: string): string {
  // `JSON.parse` would round numbers, so they become strings first. A prefix keeps the number 1 apart from the string "1".
  const tagged = replaceLiterals(text, (literal) => (literal.startsWith('"') ? `"s${literal.slice(1)}` : `"n${canonicalDecimal(literal)}"`));
  return JSON.stringify(JSON.parse(tagged), (_, value: unknown) => (isEntries(value) ? withSortedMembers(value) : value));
}

function withSortedMembers(object: object): object {
  return Object.fromEntries(Object.entries(object).sort(([one], [other]) => (one < other ? -1 : 1)));
}
