/** The manifest of the project under test. */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** `pravo.needs.reads` in the nearest package.json. npm runs a project's tests in the directory of that file. */
export function declaredReads(directory = process.cwd()): readonly string[] {
  const path = join(directory, "package.json");
  if (!existsSync(path)) {
    return dirname(directory) === directory ? [] : declaredReads(dirname(directory));
  }
  // The decoder drops a byte order mark, as npm does.
  const reads: unknown = JSON.parse(new TextDecoder().decode(readFileSync(path))).pravo?.needs?.reads ?? [];
  if (!Array.isArray(reads) || reads.some((rule) => typeof rule !== "string")) {
    throw new TypeError(`pravo.needs.reads in ${path} must be a list of rules, such as ["POST /search"].`);
  }
  return reads;
}
