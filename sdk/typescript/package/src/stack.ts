/** Stack traces that lead to the author's code. */

const SDK_OR_RUNTIME = /pravo-sdk\/|@pravo\/sdk\/|[( ]node:|build\/provider\.js/;

/** The stack traces of the asynchronous calls that have failed with a value, innermost first. */
const callers = new WeakMap<object, string[]>();
let toSource = (stack: string) => stack;

/** Sets how places in the bundle become places in the source code. Node.js does that by itself. */
export function provideSourceMap(translate: (stack: string) => string): void {
  toSource = translate;
}

/** Notes that an asynchronous call has failed. `caller` was created when it started. */
export function noteCaller(thrown: unknown, caller: Error): void {
  if (typeof thrown === "object" && thrown !== null) {
    const known = callers.get(thrown) ?? [];
    known.push(String(caller.stack));
    callers.set(thrown, known);
  }
}

/** Whether a frame is in the project itself. */
export function isOwn(frame: string): boolean {
  return !frame.includes("node_modules/");
}

function parse(stack: string): string[] {
  const lines = toSource(stack).split("\n");
  return lines.filter((line) => /^\s+at .*:\d+\)?$/.test(line) && !SDK_OR_RUNTIME.test(line)).map((line) => line.trim());
}

/** Where a value was thrown, and which of the project's calls have led there. The SDK's frames are left out. */
export function frames(thrown: unknown): string[] {
  const direct = thrown instanceof Error ? parse(String(thrown.stack)) : [];
  const calls = (callers.get(Object(thrown)) ?? []).flatMap(parse).filter(isOwn);
  return [...new Set([...direct, ...calls])];
}
