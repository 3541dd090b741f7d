/** `Request` and `Response`. Their properties are getters, because libraries copy the own properties of objects. */

import { REDIRECTS, WITHOUT_BODY } from "../../fetch.ts";
import { AbortSignal } from "./abort.ts";
import { Body } from "./body.ts";
import { Blob } from "./form.ts";
import { Headers, type HeadersInit, TOKEN } from "./headers.ts";

const bodies = new WeakMap<Message, Body>();

class Message {
  readonly #headers: Headers;

  constructor(headers: HeadersInit | undefined, content: unknown) {
    this.#headers = new Headers(headers);
    if (content !== null && content !== undefined) {
      const body = content instanceof Body ? content : new Body(content);
      bodies.set(this, body);
      if (body.type !== "" && !this.#headers.has("content-type")) {
        this.#headers.set("content-type", body.type);
      }
    }
  }

  get headers(): Headers {
    return this.#headers;
  }

  get body(): ReadableStream<Uint8Array> | null {
    return bodies.get(this)?.stream ?? null;
  }

  get bodyUsed(): boolean {
    return bodies.get(this)?.isUsed ?? false;
  }

  bytes(): Promise<Uint8Array> {
    return this.#read();
  }

  async arrayBuffer(): Promise<ArrayBuffer> {
    return (await this.#read()).buffer;
  }

  async blob(): Promise<Blob> {
    return new Blob([await this.#read()], { type: this.#headers.get("content-type") ?? "" });
  }

  async text(): Promise<string> {
    return new TextDecoder().decode(await this.#read());
  }

  async json(): Promise<unknown> {
    return JSON.parse(new TextDecoder().decode(await this.#read()));
  }

  #read(): Promise<Uint8Array<ArrayBuffer>> {
    return bodies.get(this)?.read() ?? Promise.resolve(new Uint8Array());
  }
}

/** The options of a request that it merely keeps, with their defaults. */
const OPTIONS = {
  cache: "default",
  credentials: "same-origin",
  duplex: "half",
  integrity: "",
  keepalive: false,
  mode: "cors",
  redirect: "follow",
  referrer: "about:client",
  referrerPolicy: "",
};

interface RequestInit {
  readonly method?: string;
  readonly headers?: HeadersInit;
  readonly body?: unknown;
  readonly signal?: AbortSignal | null;
}

function checkUrl(input: unknown): string {
  const url = new URL(String(input));
  if (url.username !== "" || url.password !== "") {
    throw new TypeError("the URL of a request cannot contain a user name or a password");
  }
  return url.href;
}

function checkMethod(method: string, hasBody: boolean): string {
  if (!TOKEN.test(method) || /^(connect|trace|track)$/i.test(method)) {
    throw new TypeError(`${JSON.stringify(method)} is not a valid method`);
  }
  if (hasBody && /^(get|head)$/i.test(method)) {
    throw new TypeError(`a ${method} request cannot have a body`);
  }
  return /^(delete|get|head|options|post|put)$/i.test(method) ? method.toUpperCase() : method;
}

export class Request extends Message {
  declare readonly url: string;
  declare readonly method: string;
  declare readonly signal: AbortSignal;
  readonly #properties: Record<string, unknown>;

  static {
    for (const name of ["url", "method", "signal", ...Object.keys(OPTIONS)]) {
      // biome-ignore lint/complexity/noThisInStatic: the bundler binds the name of the class only after this block
      Object.defineProperty(this.prototype, name, {
        configurable: true,
        get(this: Request) {
          return this.#properties[name];
        },
      });
    }
  }

  constructor(input: unknown, init?: RequestInit | null) {
    const base = input instanceof Request ? input : undefined;
    super(init?.headers ?? base?.headers, init?.body ?? (base && bodies.get(base)?.transfer()));
    this.#properties = {
      url: base?.url ?? checkUrl(input),
      method: checkMethod(init?.method ?? base?.method ?? "GET", bodies.has(this)),
      signal: (init?.signal === undefined ? base?.signal : init.signal) ?? new AbortSignal(),
    };
    for (const name of Object.keys(OPTIONS)) {
      this.#properties[name] = Reflect.get(init ?? {}, name) ?? Reflect.get(base ?? OPTIONS, name);
    }
  }

  clone(): Request {
    return new Request(this, { body: bodies.get(this)?.clone() });
  }
}

interface ResponseInit {
  readonly status?: number;
  readonly statusText?: string;
  readonly headers?: HeadersInit;
}

export class Response extends Message {
  #status: number;
  readonly #statusText: string;

  constructor(body?: unknown, init?: ResponseInit | null) {
    super(init?.headers, body);
    this.#status = Number(init?.status ?? 200);
    this.#statusText = init?.statusText ?? "";
    if (!(this.#status >= 200 && this.#status <= 599)) {
      throw new RangeError(`the status ${this.#status} is not between 200 and 599`);
    }
    if (bodies.has(this) && WITHOUT_BODY.includes(this.#status)) {
      throw new TypeError(`a response with the status ${this.#status} cannot have a body`);
    }
  }

  static json(value: unknown, init?: ResponseInit): Response {
    return new Response(new Blob([JSON.stringify(value)], { type: "application/json" }), init);
  }

  static redirect(url: string | URL, status = 302): Response {
    if (!REDIRECTS.includes(status)) {
      throw new RangeError(`${status} is not the status of a redirect`);
    }
    return new Response(null, { status, headers: { location: new URL(url).href } });
  }

  static error(): Response {
    const response = new Response();
    response.#status = 0;
    return response;
  }

  get status(): number {
    return this.#status;
  }

  get statusText(): string {
    return this.#statusText;
  }

  get ok(): boolean {
    return this.#status >= 200 && this.#status < 300;
  }

  get type(): string {
    return this.#status === 0 ? "error" : "default";
  }

  get url(): string {
    return "";
  }

  get redirected(): boolean {
    return false;
  }

  clone(): Response {
    return this.#status === 0 ? Response.error() : new Response(bodies.get(this)?.clone(), this);
  }
}
