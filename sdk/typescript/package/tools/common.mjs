// What the build and test tools share. They run in the project's directory.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";

/**
 * Runs Node.js, and exits if that fails.
 * @param {string[]} args
 */
export function node(...args) {
  const { status } = spawnSync(process.execPath, args, { stdio: "inherit" });
  if (status !== 0) {
    process.exit(status ?? 1);
  }
}

/** @param {string} project A directory with a tsconfig.json. */
export function checkTypes(project) {
  const typescript = dirname(createRequire(import.meta.url).resolve("typescript/package.json"));
  node(join(typescript, "bin", "tsc"), "--project", project);
}

/** The project's package.json. The decoder drops a byte order mark, as npm does. */
export function projectFile() {
  return JSON.parse(new TextDecoder().decode(readFileSync("package.json")));
}

/** Ends the process after esbuild has printed its errors. */
export function exit() {
  return process.exit(1);
}
