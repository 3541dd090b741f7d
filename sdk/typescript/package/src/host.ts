/** The services of the host, which is pravo in a component and `Lab` in a test. */

import type { HttpRequest, RawResponse } from "./http.ts";
import type { Tasks } from "./tasks.ts";

export type LogLevel = "trace" | "debug" | "info" | "warn" | "error";

export interface Host {
  readonly tasks: Tasks;
  /** Rejects with an `HttpError` if there is no response. Only `fetch` passes a signal. */
  send(request: HttpRequest, signal?: AbortSignal): Promise<RawResponse>;
  log(level: LogLevel, message: string): void;
  progress(message: string): void;
  stopping(): boolean;
  projectId(): string | null;
  env(name: string): string | undefined;
  /** Rejects if the call can make no more progress, so that it still ends with its partial result. */
  readonly stalled: Promise<never>;
}

let current: () => Host | undefined = () => undefined;

export function provideHost(lookup: () => Host | undefined): void {
  current = lookup;
}

export function isLoading(): boolean {
  return current() === undefined;
}

export function host(): Host {
  const found = current();
  if (found === undefined) {
    throw new Error("pravo's services can only be used during an operation, not while a module is loading");
  }
  return found;
}

/** Writes a line to pravo's log. */
export function log(level: LogLevel, message: string): void {
  host().log(level, message.toWellFormed());
}

/** Tells the user how far the current operation is. */
export function progress(message: string): void {
  host().progress(message.toWellFormed());
}

/** Whether the operator has asked the run to stop. Long operations should check this and end early. */
export function stopping(): boolean {
  return host().stopping();
}

/** An ID that stays the same for the lifetime of a state, for marking remote objects as this project's. `null` if there is no state. */
export function projectId(): string | null {
  return host().projectId();
}

/** An environment variable. It is only visible if `needs` lists it under `env`, and asking for another one gives a warning. */
export function env(name: string): string | undefined {
  return host().env(name);
}
