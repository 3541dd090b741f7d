/** Waiting, which needs no `clock` grant and ends when the operator interrupts the run. */

import { ProviderError } from "./diagnostics.ts";
import { host, progress } from "./host.ts";

/** The result of polling once: the value to return, or a description of the current state for the user. */
export type Poll<T> = { readonly ready: T } | { readonly pending: string };

export interface WaitOptions {
  /** Without the `clock` grant, only the pauses count towards it. */
  readonly timeoutMs: number;
  /** The first pause, which then doubles. The default is 50. */
  readonly firstPauseMs?: number;
  /** The default is 5000. */
  readonly longestPauseMs?: number;
}

export function interrupted(): ProviderError {
  return new ProviderError("Interrupted", "The run was stopped while the provider waited.");
}

/** Pauses, and throws if the operator interrupts the run. */
export async function sleep(milliseconds: number): Promise<void> {
  if (!(await host().tasks.sleep(milliseconds))) {
    throw interrupted();
  }
}

/** Polls with increasing pauses until the result is ready, and reports progress. `what` completes "waiting for …". */
export async function waitFor<T>(what: string, options: WaitOptions, poll: () => Poll<T> | Promise<Poll<T>>): Promise<T> {
  const { timeoutMs, firstPauseMs = 50, longestPauseMs = 5000 } = options;
  const [start, caller] = [performance.now(), new Error()];
  let [pause, slept, reported] = [Math.max(firstPauseMs, 1), 0, ""];
  for (;;) {
    const result = await poll();
    if ("ready" in result) {
      return result.ready;
    }
    const ended = (how: string) => new ProviderError(`${how} waiting for ${what}`, `The last state was: ${result.pending}`);
    const next = Math.min(pause, timeoutMs - Math.max(performance.now() - start, slept));
    if (!(next > 0)) {
      throw ended(`Timed out after ${timeoutMs / 1000}s`);
    }
    if (result.pending !== reported) {
      progress(`waiting for ${what}: ${result.pending}`);
    }
    if (!(await host().tasks.sleep(next, caller))) {
      throw ended("Interrupted while");
    }
    [pause, slept, reported] = [Math.max(pause, Math.min(pause * 2, longestPauseMs)), slept + next, result.pending];
  }
}
