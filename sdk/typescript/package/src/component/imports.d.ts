/** The imports of `wit/world.wit`, as componentize-qjs binds them. */

declare module "pravo:provider/host@0.1.0" {
  const host: { log(level: string, message: string): void; progress(message: string): void; stopping(): boolean };
  export default host;
}

declare module "pravo:provider/http@0.2.0" {
  type Headers = [name: string, value: Uint8Array][];

  export interface Request {
    method: string;
    url: string;
    headers: Headers;
    body: { tag: "bytes"; val: Uint8Array } | null;
    timeoutMs: bigint | null;
    retry: boolean;
    saveTo: null;
    tls: null;
  }

  export interface Response {
    status: number;
    headers: Headers;
    body: Uint8Array;
  }

  export interface Failure {
    code: import("../http.ts").HttpErrorCode | "file";
    message: string;
  }

  const http: { sendAll(requests: Request[]): ({ tag: "ok"; val: Response } | { tag: "err"; val: Failure })[] };
  export default http;
}

declare module "pravo:provider/project@0.2.0" {
  const project: { id(): string | null };
  export default project;
}

declare module "pravo:provider/wait@0.2.0" {
  const wait: { sleep(milliseconds: bigint): boolean };
  export default wait;
}

declare module "pravo:provider/checkpoint@0.2.3" {
  const checkpoint: { save(value: Uint8Array, privateData: Uint8Array): void };
  export default checkpoint;
}

declare module "wasi:cli/environment@0.2.0" {
  const environment: { getEnvironment(): [name: string, value: string][] };
  export default environment;
}

declare module "wasi:random/random@0.2.0" {
  const random: { getRandomBytes(length: bigint): Uint8Array };
  export default random;
}

declare module "wasi:clocks/monotonic-clock@0.2.0" {
  const monotonicClock: { now(): bigint };
  export default monotonicClock;
}

declare module "wasi:clocks/wall-clock@0.2.0" {
  const wallClock: { now(): { seconds: bigint; nanoseconds: number } };
  export default wallClock;
}

/** This package has no types of its own. */
declare module "whatwg-url" {
  export const URL: typeof globalThis.URL;
  export const URLSearchParams: typeof globalThis.URLSearchParams;
}
