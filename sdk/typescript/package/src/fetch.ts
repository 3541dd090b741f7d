/** `fetch` on the host's HTTP. It uses only standard classes, which are those of `component/web` in a component, and Node's in `Lab`. */

import { type Host, host } from "./host.ts";
import { type HttpRequest, HttpResponse, isWrite } from "./http.ts";
import { noteCaller } from "./stack.ts";

export const REDIRECTS = [301, 302, 303, 307, 308];
export const WITHOUT_BODY = [204, 205, 304];
const MAX_REDIRECTS = 20;
const BODY_HEADERS = ["content-encoding", "content-language", "content-length", "content-location", "content-type"];
const ORIGIN_HEADERS = ["authorization", "cookie", "host", "proxy-authorization"];

/** Tells whether anything waits for it. Unlike for a plain promise, `await` calls `then`. */
class WatchedPromise<T> extends Promise<T> {
  onAwait = () => {};

  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  override then<A = T, B = never>(
    onFulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ) {
    this.onAwait();
    return super.then(onFulfilled, onRejected);
  }
}

export function fetchThroughHost(input: string | URL | Request, init?: RequestInit): Promise<Response> {
  const [current, caller] = [host(), new Error()];
  const { tasks } = current;
  let isAwaited = false;
  // An error status is no rejection, so a failed write that the operation does not wait for would go unnoticed.
  const noteFailedWrite = (error: unknown) => {
    if (!isAwaited || tasks.stage === "returned") {
      noteCaller(error, caller);
      tasks.unhandled.set(caller, error);
    }
  };
  const promise = new WatchedPromise<Response>((resolve, reject) => {
    const request = new Request(input, init);
    const { signal } = request;
    const abort = () => reject(signal.reason);
    signal.throwIfAborted();
    signal.addEventListener("abort", abort);
    follow(current, request, noteFailedWrite)
      .then(resolve, (cause) => {
        // Libraries recognise a network error by this type and text.
        const error = new TypeError("fetch failed", { cause });
        noteCaller(error, caller);
        if (isWrite(request) && !signal.aborted) {
          noteFailedWrite(error);
        }
        reject(error);
      })
      .finally(() => signal.removeEventListener("abort", abort));
  });
  promise.onAwait = () => {
    isAwaited = true;
    tasks.unhandled.delete(caller);
  };
  return promise;
}

async function follow(current: Host, request: Request, noteFailedWrite: (error: unknown) => void): Promise<Response> {
  let sent: HttpRequest = {
    method: request.method,
    url: withoutFragment(request.url),
    headers: { accept: "*/*", ...Object.fromEntries(request.headers) },
    body: request.body && new Uint8Array(await request.arrayBuffer()),
    timeoutMs: null,
    // Libraries have their own policies.
    retry: false,
  };
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = new HttpResponse(sent, await current.send(sent, request.signal));
    if (isWrite(sent) && response.status >= 400 && !request.signal.aborted) {
      noteFailedWrite(response.toError());
    }
    const location = response.header("location");
    if (!REDIRECTS.includes(response.status) || location === undefined || request.redirect === "manual") {
      const body = sent.method === "HEAD" || WITHOUT_BODY.includes(response.status) ? null : response.body;
      const headers = response.headers.map(([name, value]): [string, string] => [name, unescape(encodeURIComponent(value))]);
      return withOrigin(new Response(body, { status: response.status, headers }), sent.url, redirects > 0);
    }
    if (request.redirect === "error") {
      throw new Error("unexpected redirect");
    }
    sent = redirected(sent, response.status, new URL(location, sent.url));
  }
  throw new Error("too many redirects");
}

function redirected(request: HttpRequest, status: number, target: URL): HttpRequest {
  const becomesGet = status === 303 ? request.method !== "HEAD" : status < 303 && request.method === "POST";
  const dropped = [...(becomesGet ? BODY_HEADERS : []), ...(target.origin === new URL(request.url).origin ? [] : ORIGIN_HEADERS)];
  const headers = Object.fromEntries(Object.entries(request.headers).filter(([name]) => !dropped.includes(name)));
  return { ...request, url: withoutFragment(target.href), headers, ...(becomesGet && { method: "GET", body: null }) };
}

function withoutFragment(url: string): string {
  return url.replace(/#.*/s, "");
}

/** Adds the properties that the constructor cannot set. */
function withOrigin(response: Response, url: string, redirected: boolean): Response {
  const clone = () => withOrigin(Response.prototype.clone.call(response), url, redirected);
  for (const [name, value] of Object.entries({ url, redirected, type: "basic", clone })) {
    Object.defineProperty(response, name, { value, configurable: true, writable: true });
  }
  return response;
}
