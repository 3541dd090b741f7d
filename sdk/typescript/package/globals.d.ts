/** The globals of a provider beyond the ECMAScript standard. Others, such as `Buffer` and `process`, do not exist. */

/// <reference path="./web.d.ts" />

declare class TextEncoder {
  encode(text?: string): Uint8Array<ArrayBuffer>;
}

/** Decodes only UTF-8. */
declare class TextDecoder {
  constructor(label?: "utf-8", options?: { fatal?: boolean; ignoreBOM?: boolean });
  decode(input?: ArrayBuffer | ArrayBufferView, options?: { stream?: boolean }): string;
}

/** Writes to pravo's log. */
declare const console: Record<"debug" | "log" | "info" | "warn" | "error", (...values: unknown[]) => void>;

/** Needs the `random` grant, as does `Math.random`. */
declare const crypto: {
  getRandomValues<T extends ArrayBufferView>(array: T): T;
  randomUUID(): string;
};

/** Without the `clock` grant, it only advances while the provider sleeps. */
declare const performance: { now(): number };

/** Timers that are still pending when an operation ends are cancelled. */
declare function setTimeout(task: (value: undefined) => void, milliseconds?: number): number;
declare function setTimeout<A extends unknown[]>(task: (...values: A) => void, milliseconds?: number, ...values: A): number;
declare function clearTimeout(id: number | undefined): void;
declare const setInterval: typeof setTimeout;
declare const clearInterval: typeof clearTimeout;
declare function queueMicrotask(task: () => void): void;
declare function atob(base64: string): string;
declare function btoa(binary: string): string;
