import { formatValue } from "./format.ts";
import { frames } from "./stack.ts";

/** One step into a value: an attribute of an object, a key of a map, or an index of a list. */
export type PathStep = string | { readonly key: string } | number;

/** A position in an object. The empty path is the whole object. */
export type Path = readonly PathStep[];

/** An error or a warning, as pravo shows it to the user. */
export interface Diagnostic {
  readonly severity: "error" | "warning";
  readonly summary: string;
  readonly detail: string;
  readonly path: Path;
}

/** Throw this to report a failure that you expect. pravo shows it without a stack trace, and points at the attribute at `path`. */
export class ProviderError extends Error implements Diagnostic {
  override readonly name: string = "ProviderError";
  readonly severity = "error";

  /**
   * @param summary What happened, on one line.
   * @param detail Why, and what to do about it.
   * @param options Its `cause` is shown after the detail.
   */
  constructor(
    readonly summary: string,
    readonly detail: string = "",
    readonly path: Path = [],
    options?: ErrorOptions,
  ) {
    super(detail === "" ? summary : `${summary}: ${detail}`, options);
  }
}

/** A chain of causes may be circular. */
const MAX_CAUSES = 8;

function causes(thrown: unknown): string[] {
  const lines = new Set<string>();
  for (let [inner, depth] = [thrown, 0]; inner instanceof Error && inner.cause !== undefined && depth < MAX_CAUSES; depth++) {
    inner = inner.cause;
    lines.add(`Caused by: ${inner instanceof ProviderError ? inner.message : formatValue(inner)}`);
  }
  return [...lines];
}

/** The summary, and the rest of the message. */
function describe(thrown: unknown): [string, string] {
  if (thrown instanceof ProviderError) {
    return [thrown.summary, thrown.detail];
  }
  if (thrown instanceof Error) {
    return String(thrown).includes("\n") ? [thrown.name, thrown.message] : [String(thrown), ""];
  }
  return ["The provider failed", typeof thrown === "string" ? thrown : `It threw a value that is not an Error: ${formatValue(thrown)}`];
}

/** The diagnostics for anything that was thrown. There is always at least one. With `advice`, even a `ProviderError` counts as a bug. */
export function diagnose(thrown: unknown, advice = ""): Diagnostic[] {
  if (thrown instanceof AggregateError && thrown.errors.length > 0) {
    return thrown.errors.flatMap((inner) => diagnose(inner, advice));
  }
  const isExpected = thrown instanceof ProviderError && advice === "";
  if (isExpected && thrown.cause === undefined) {
    return [thrown];
  }
  const [summary, message] = describe(thrown);
  const lines = [message, ...causes(thrown), advice, ...(isExpected ? [] : frames(thrown))];
  return [new ProviderError(summary, lines.filter(Boolean).join("\n"), thrown instanceof ProviderError ? thrown.path : [], { cause: thrown })];
}

export function hasErrors(diagnostics: readonly Diagnostic[]): boolean {
  return diagnostics.some((diagnostic) => diagnostic.severity === "error");
}

/** A path as it would be written in code, such as `rules[0].port`. */
export function formatPath(path: Path): string {
  const format = (step: PathStep) => (typeof step === "string" ? `.${step}` : `[${JSON.stringify(typeof step === "number" ? step : step.key)}]`);
  return path.map(format).join("").replace(/^\./, "");
}
