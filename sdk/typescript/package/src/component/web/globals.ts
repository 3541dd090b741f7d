/**
 * Installs `fetch` and its classes. The packages need the SDK's `Promise` and `TextEncoder` while they load, so this follows `../globals.ts`.
 *
 * The published versions of the other classes depend on Node.js or `XMLHttpRequest`. pravo's tests compare these with Node's.
 */

import { ReadableStream, TransformStream, WritableStream } from "web-streams-polyfill";
import { URL, URLSearchParams } from "whatwg-url";
import { fetchThroughHost } from "../../fetch.ts";
import { AbortController, AbortSignal, Event, EventTarget } from "./abort.ts";
import { Blob, File, FormData } from "./form.ts";
import { Headers } from "./headers.ts";
import { Request, Response } from "./messages.ts";

const own = { AbortController, AbortSignal, Blob, Event, EventTarget, File, FormData, Headers, Request, Response };

// Libraries recognise objects by these, and the bundler renames classes.
for (const [value, type] of Object.entries(own)) {
  Object.defineProperty(type, "name", { value });
  Object.defineProperty(type.prototype, Symbol.toStringTag, { value, configurable: true });
}

Object.assign(globalThis, own, { fetch: fetchThroughHost, ReadableStream, TransformStream, URL, URLSearchParams, WritableStream });
