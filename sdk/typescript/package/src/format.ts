/** Any value as text, for logs and errors. */

import { stringifyJson } from "./json.ts";

export function formatValue(value: unknown): string {
  try {
    return typeof value === "object" && !(value instanceof Error) ? stringifyJson(value) : String(value);
  } catch {
    return Object.prototype.toString.call(value);
  }
}
