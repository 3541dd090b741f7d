/** JSON that keeps large integers, which `JSON.parse` rounds and `JSON.stringify` refuses. */

import { parseExact } from "./numbers.ts";

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;
/** Every decimal with at most 15 digits survives as a double. */
const LONG_NUMBER = /[\d.]{16}/;

/** The library of types that providers are checked with does not declare `rawJSON`. */
const { rawJSON } = JSON as JSON & { rawJSON(text: string): unknown };

/** Replaces each string and each number in valid JSON. `replace` gets a string with its quotes. */
export function replaceLiterals(json: string, replace: (literal: string) => string): string {
  return json.replace(STRING_OR_NUMBER, replace);
}

/** Parses JSON. An integer beyond `Number.MAX_SAFE_INTEGER` becomes a bigint, and `inexact` converts any other number that does not fit. */
export function parseJson(json: string, inexact: (text: string) => unknown = Number): unknown {
  const parsed: unknown = JSON.parse(json);
  if (!LONG_NUMBER.test(json)) {
    return parsed;
  }

  // QuickJS gives a reviver no source text for a key that occurs twice. So while `JSON.parse` runs, each number is replaced with its index in a table.
  const numbers: unknown[] = [];
  const convert = (text: string) => (LONG_NUMBER.test(text) ? (parseExact(text) ?? inexact(text)) : Number(text));
  const indexed = replaceLiterals(json, (token) => (token.startsWith('"') ? token : String(numbers.push(convert(token)) - 1)));
  return JSON.parse(indexed, (_, value: unknown) => (typeof value === "number" ? numbers[value] : value));
}

/** Like `JSON.stringify`, but writes a bigint as a number, and refuses `NaN` and the infinities instead of writing `null`. */
export function stringifyJson(value: unknown): string {
  return JSON.stringify(value, (_, inner: unknown) => {
    if (typeof inner === "number" && !Number.isFinite(inner)) {
      throw new RangeError(`${inner} cannot be written as JSON`);
    }
    return typeof inner === "bigint" ? rawJSON(String(inner)) : inner;
  });
}
