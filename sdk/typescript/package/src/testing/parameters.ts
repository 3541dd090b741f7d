/** Finds the parameters of a request as a lenient server does. */

import { unescape as decode } from "node:querystring";

/** Names, including repeated ones, each with its value if that is a string. */
export type Pairs = [name: string, value: string | undefined][];

/** Splits `name=value` at the first equals sign. */
export function splitPair(pair: string): [string, string] {
  const [name = "", ...value] = pair.split("=");
  return [name, value.join("=")];
}

export function formPairs(form: string): Pairs {
  const pairs = form.replaceAll("+", " ").split(/[&;]/);
  return pairs
    .filter((pair) => pair.includes("="))
    .map(splitPair)
    .map(([name, value]) => [decode(name), decode(value)]);
}

/** The members of the JSON object that a text starts with. */
export function jsonObject(text: string): Pairs | undefined {
  const parts = jsonParts(text, "{")?.map((part) => (part.startsWith('"') ? (JSON.parse(part) as string).toWellFormed() : undefined));
  return parts?.flatMap((name = "", index): Pairs => (index % 2 === 0 ? [[name, parts[index + 1]]] : []));
}

/** The members of each element of the JSON array that a text starts with. Only objects have any. */
export function jsonArray(text: string): Pairs[] | undefined {
  return jsonParts(text, "[")?.map((element) => jsonObject(element) ?? []);
}

/** The source of each name and value at the outermost level. `JSON.parse` would drop repeated names, and refuse trailing text. */
function jsonParts(text: string, opening: "{" | "["): string[] | undefined {
  if (!text.trimStart().startsWith(opening)) return undefined;
  const parts: string[] = [];
  let [depth, start] = [0, text.indexOf(opening) + 1];
  for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}:,]/g)) {
    if (depth === 1 && ":,]}".includes(token)) {
      parts.push(text.slice(start, index).trim());
      start = index + 1;
    }
    if ("[{".includes(token)) depth++;
    if ("]}".includes(token)) depth--;
    if (depth === 0) return isJson(text.slice(0, start)) ? parts.filter((part) => part !== "") : undefined;
  }
  return undefined;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
