// Reduces a source map to lines, in the form that `src/component/build.ts` reads. The bundle is not minified, so columns add little.

import { SourceMap } from "node:module";

/**
 * @param {string} code
 * @param {string} sourceMap
 */
export function lineTable(code, sourceMap) {
  const map = new SourceMap(JSON.parse(sourceMap));
  /** @type {Map<string, number>} */
  const files = new Map();
  /** @type {[start: number, file: number, offset: number][]} */
  const runs = [];
  for (const [index, text] of code.split("\n").entries()) {
    // The bundler wraps the body of an async function in a call. Its frame would name a line that has not failed.
    const isWrapper = /\b__async\(.*function\* ?\(/.test(text);
    const entry = map.findEntry(index, text.length - text.trimStart().length);
    if ("originalSource" in entry) {
      const [name, offset] = isWrapper ? ["build/provider.js", 0] : [entry.originalSource, entry.originalLine - index];
      const file = files.get(name) ?? files.size;
      files.set(name, file);
      if (runs.at(-1)?.[1] !== file || runs.at(-1)?.[2] !== offset) {
        runs.push([index + 1, file, offset]);
      }
    }
  }
  return { files: [...files.keys()], runs };
}

/**
 * Replaces the places in a stack trace with those in the source code.
 * @param {string} text
 * @param {ReturnType<typeof lineTable>} table
 */
export function toSource(text, { files, runs }) {
  return text.replace(/componentize-qjs:user\.js:(\d+)(?::\d+)?/g, (_, line) => {
    const run = runs.findLast(([start]) => start <= Number(line));
    return run ? `${files[run[1]]}:${Number(line) + run[2]}` : `build/provider.js:${line}`;
  });
}
