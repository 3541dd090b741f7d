/** What `tools/build.mjs` passes to the component, in the first line of the bundle. */

import type { Needs } from "../needs.ts";

interface Build {
  readonly needs: Needs;
  /** Whether the project's own modules may read the date while they load. */
  readonly allowsEarlyDate: boolean;
  /** `Lines` as JSON, which takes less memory and is only parsed after an error. */
  readonly lines: string;
}

interface Lines {
  readonly files: readonly string[];
  /** From each `start` on, the lines of the bundle are those of a file, shifted by `offset`. */
  readonly runs: readonly (readonly [start: number, file: number, offset: number])[];
}

declare const __pravoBuild: Build;

export const build = __pravoBuild;

let lines: Lines | undefined;

/** Stack traces name the bundle by componentize-qjs's own label. */
export function toSource(stack: string): string {
  lines ??= JSON.parse(build.lines) as Lines;
  const { files, runs } = lines;
  return stack.replace(/componentize-qjs:user\.js:(\d+)(?::\d+)?/g, (_, digits: string) => {
    const line = Number(digits);
    const run = runs.findLast(([start]) => start <= line);
    return run ? `${files[run[1]]}:${line + run[2]}` : `build/provider.js:${line}`;
  });
}
