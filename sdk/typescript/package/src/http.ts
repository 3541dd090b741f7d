/** HTTP through pravo, which checks each request against the grants, adds the operator's credentials, and retries where that is safe. */

import { ProviderError } from "./diagnostics.ts";
import { host } from "./host.ts";
import { parseJson, stringifyJson } from "./json.ts";
import { noteCaller } from "./stack.ts";

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Query parameters, which are percent-encoded. Those that are `null` or `undefined` are left out. */
  readonly query?: Readonly<Record<string, string | number | bigint | boolean | null | undefined>>;
  /** A body to send as JSON. It may contain bigints. */
  readonly json?: unknown;
  readonly body?: string | Uint8Array;
  /** The statuses other than 2xx that are returned instead of thrown, such as `[404]`. Redirects are not followed. */
  readonly allow?: readonly number[];
  /** The timeout of each attempt. pravo's own limit still applies. */
  readonly timeoutMs?: number;
  /** Whether pravo may repeat the request if that is safe. The default is `true`. */
  readonly retry?: boolean;
}

/** A request as the host receives it. Header names are in lower case. */
export interface HttpRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | null;
  readonly timeoutMs: number | null;
  readonly retry: boolean;
}

export interface RawResponse {
  readonly status: number;
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body: Uint8Array;
}

/** Why a request failed. After `timeout`, `lost` and `incomplete`, the server may have acted on it. */
export type HttpErrorCode =
  | ("denied" | "invalid" | "credential" | "connect" | "tls" | "timeout" | "lost" | "incomplete" | "too-large" | "cancelled" | "other")
  | ("status" | "decode");

/** A failed request. It has a `response` if the code is `status` or `decode`. */
export class HttpError extends ProviderError {
  override readonly name = "HttpError";

  constructor(
    readonly code: HttpErrorCode,
    detail: string,
    readonly response?: HttpResponse,
  ) {
    const summaries: Partial<Record<HttpErrorCode, string>> = {
      denied: "The request is not allowed",
      status: statusSummary(response?.status ?? 0),
      decode: "The server's response cannot be decoded",
    };
    super(summaries[code] ?? "The request failed", detail);
  }
}

function statusSummary(status: number): string {
  if (status === 408) return "The request timed out";
  return status >= 500 ? "The server failed" : "The server refused the request";
}

/** How many bytes of a body an error quotes. */
const QUOTED = 1000;

export class HttpResponse implements RawResponse {
  readonly status: number;
  /** Names are in lower case, and may repeat. */
  readonly headers: RawResponse["headers"];
  readonly body: Uint8Array;
  readonly #answered: string;

  constructor({ method, url }: HttpRequest, { status, headers, body }: RawResponse) {
    this.status = status;
    this.headers = headers;
    this.body = body;
    // The query may contain secrets. The host refuses a URL with a password.
    this.#answered = `${method} ${url.replace(/[?#].*/s, "")}: the server answered ${status}`;
  }

  /** Whether the status is 2xx. */
  get ok(): boolean {
    return this.status >= 200 && this.status < 300;
  }

  /** The first header with this name. */
  header(name: string): string | undefined {
    return this.headers.find(([other]) => other === name.toLowerCase())?.[1];
  }

  /** The body as text. Invalid UTF-8 is replaced. */
  text(): string {
    return new TextDecoder().decode(this.body);
  }

  /** The body as JSON, in which integers beyond `Number.MAX_SAFE_INTEGER` are bigints. `T` is not checked. */
  json<T = unknown>(): T {
    const text = this.text();
    try {
      return parseJson(text) as T;
    } catch {
      // Broken JSON may contain secrets, unlike the HTML page of a proxy.
      throw new HttpError("decode", `${this.#answered}, but not with JSON${/^\s*["[{]/.test(text) ? "" : this.#quote()}`, this);
    }
  }

  /** The error for this response's status, which quotes the start of the body. */
  toError(): HttpError {
    return new HttpError("status", this.#answered + this.#quote(), this);
  }

  #quote(): string {
    const line = new TextDecoder().decode(this.body.subarray(0, QUOTED)).replace(/\s+/g, " ").trim();
    return line === "" ? "" : `: ${line}${this.body.length > QUOTED ? "…" : ""}`;
  }
}

export function isWrite({ method }: Pick<HttpRequest, "method">): boolean {
  return !["GET", "HEAD", "OPTIONS"].includes(method);
}

function prepare(method: string, url: string, { headers = {}, query = {}, json, body, timeoutMs, retry = true }: RequestOptions): HttpRequest {
  if (json !== undefined && body !== undefined) {
    throw new HttpError("invalid", "A request cannot have both json and body.");
  }
  const content = json === undefined ? body : stringifyJson(json);
  const parameters = Object.entries(query).flatMap(([name, value]) =>
    value === null || value === undefined ? [] : `${encodeURIComponent(name)}=${encodeURIComponent(String(value))}`,
  );
  // A fragment is never sent, and would swallow the parameters.
  const address = url.replace(/#.*/s, "").toWellFormed();
  return {
    method: method.toUpperCase(),
    url: parameters.length === 0 ? address : `${address}${address.includes("?") ? "&" : "?"}${parameters.join("&")}`,
    headers: {
      ...(json === undefined ? {} : { "content-type": "application/json" }),
      ...Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value])),
    },
    body: typeof content === "string" ? new TextEncoder().encode(content) : (content ?? null),
    timeoutMs: timeoutMs ?? null,
    retry,
  };
}

async function request(method: string, url: string, options: RequestOptions = {}): Promise<HttpResponse> {
  const prepared = prepare(method, url, options);
  const caller = new Error();
  try {
    const response = new HttpResponse(prepared, await host().send(prepared));
    if (!response.ok && !options.allow?.includes(response.status)) {
      throw response.toError();
    }
    return response;
  } catch (thrown) {
    noteCaller(thrown, caller);
    throw thrown;
  }
}

/** Sends requests. A status other than 2xx throws an {@link HttpError}, unless `allow` lists it. */
export const http = {
  request,
  get: (url: string, options?: RequestOptions) => request("GET", url, options),
  post: (url: string, options?: RequestOptions) => request("POST", url, options),
  put: (url: string, options?: RequestOptions) => request("PUT", url, options),
  patch: (url: string, options?: RequestOptions) => request("PATCH", url, options),
  delete: (url: string, options?: RequestOptions) => request("DELETE", url, options),
};

/** Percent-encodes a name or ID for a URL's path. It refuses those that would address the collection or its parent instead. */
export function pathSegment(value: string | number | bigint): string {
  if (value === null || value === undefined || /^\.{0,2}$/.test(String(value))) {
    throw new HttpError("invalid", `${JSON.stringify(value)} cannot name an object in a URL.`);
  }
  return encodeURIComponent(String(value));
}
