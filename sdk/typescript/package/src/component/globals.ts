/** Installs the globals that `globals.d.ts` declares, before any of the provider's modules is loaded. `web/globals.ts` adds those of `fetch`. */

import random from "wasi:random/random@0.2.0";
import { formatValue } from "../format.ts";
import { host, type LogLevel, log } from "../host.ts";
import { requireNeed } from "../needs.ts";
import { provideSourceMap } from "../stack.ts";
import { watchRaces } from "../tasks.ts";
import { build, toSource } from "./build.ts";
import "./clock.ts";
import { currentTasks } from "./loop.ts";
import { QueuedPromise } from "./promise.ts";
import { Utf8Decoder, Utf8Encoder } from "./text.ts";

function logger(level: LogLevel): (...values: unknown[]) => void {
  return (...values) => log(level, values.map(formatValue).join(" "));
}

function getRandomValues<T extends ArrayBufferView>(array: T): T {
  // While modules load, this fails: a value drawn during the build would be the same for every user.
  host();
  requireNeed(build.needs, "random");
  new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(random.getRandomBytes(BigInt(array.byteLength)));
  return array;
}

function randomUUID(): string {
  const bytes = getRandomValues(new Uint8Array(16)).map((byte, index) =>
    index === 6 ? (byte & 0x0f) | 0x40 : index === 8 ? (byte & 0x3f) | 0x80 : byte,
  );
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

function timer(repeats: boolean) {
  return (task: (...values: unknown[]) => void, delay = 0, ...values: unknown[]) =>
    currentTasks().addTimer(delay, { fire: () => void task(...values), repeats });
}

function clearTimer(id: number): void {
  currentTasks().removeTimer(id);
}

Object.assign(globalThis, {
  Promise: QueuedPromise,
  queueMicrotask: (task: () => void) => void Promise.resolve().then(() => void task()),
  setTimeout: timer(false),
  setInterval: timer(true),
  clearTimeout: clearTimer,
  clearInterval: clearTimer,
  TextEncoder: Utf8Encoder,
  TextDecoder: Utf8Decoder,
  console: { debug: logger("debug"), log: logger("info"), info: logger("info"), warn: logger("warn"), error: logger("error") },
  crypto: { getRandomValues, randomUUID },
});

watchRaces();
provideSourceMap(toSource);
// Each call of an async function takes several frames.
Error.stackTraceLimit = 32;

// The built-in generator is seeded during the build, so every instance would repeat the same sequence.
Math.random = () => Number(new DataView(getRandomValues(new Uint8Array(8)).buffer).getBigUint64(0) >> 11n) / 2 ** 53;

// This is the only other built-in that depends on QuickJS's job queue and is not tied to syntax.
Object.assign(Array, {
  async fromAsync(items: AsyncIterable<unknown>, map = (item: unknown, _index: number) => item): Promise<unknown[]> {
    const all: unknown[] = [];
    for await (const item of items) {
      all.push(await map(item, all.length));
    }
    return all;
  },
});
