/** The manifest of the project under test. */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Needs } from "../needs.ts";

/** A host that may only get certain requests. */
export interface Listing {
  readonly host: string;
  readonly requests: readonly string[];
}

/** `pravo.needs` in the nearest package.json. npm runs a project's tests in the directory of that file. */
function manifest(directory = process.cwd()): { path: string; needs?: Needs } {
  const path = join(directory, "package.json");
  if (!existsSync(path)) {
    return dirname(directory) === directory ? { path } : manifest(dirname(directory));
  }
  // The decoder drops a byte order mark, as npm does.
  return { path, needs: JSON.parse(new TextDecoder().decode(readFileSync(path))).pravo?.needs };
}

export function declaredNeeds(): Needs {
  return manifest().needs ?? {};
}

/** The hosts in `pravo.needs.net` that have a name and a list of requests. */
export function declaredListings(): readonly Listing[] {
  const net = manifest().needs?.net;
  return Array.isArray(net) ? net.filter((grant) => typeof grant?.host === "string" && Array.isArray(grant.requests)) : [];
}

/** The rules in `pravo.needs.reads`. */
export function declaredReads(): readonly string[] {
  const { path, needs } = manifest();
  const reads = needs?.reads ?? [];
  if (!Array.isArray(reads) || reads.some((rule) => typeof rule !== "string")) {
    throw new TypeError(`pravo.needs.reads in ${path} must be a list of rules, such as ["POST /search"].`);
  }
  return reads;
}
