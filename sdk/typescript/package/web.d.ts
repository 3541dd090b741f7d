/** `fetch` and the classes around it. They are variables and interfaces, so that they merge with the declarations of libraries. */

/** Sends a request through pravo, under the provider's grants. */
declare function fetch(input: RequestInfo | URL, init?: RequestInit): Promise<Response>;

type RequestInfo = Request | string;
type HeadersInit = Headers | [string, string][] | Record<string, string>;
type BlobPart = Blob | ArrayBuffer | ArrayBufferView | string;
type BodyInit = BlobPart | FormData | URLSearchParams | ReadableStream<Uint8Array>;
type RequestRedirect = "follow" | "error" | "manual";
type RequestCredentials = "omit" | "same-origin" | "include";

interface RequestInit {
  method?: string;
  headers?: HeadersInit;
  body?: BodyInit | null;
  redirect?: RequestRedirect;
  signal?: AbortSignal | null;
  /** This and the following options have no effect. */
  duplex?: "half";
  cache?: string;
  credentials?: RequestCredentials;
  keepalive?: boolean;
  mode?: string;
}

interface ResponseInit {
  status?: number;
  statusText?: string;
  headers?: HeadersInit;
}

interface Body {
  readonly headers: Headers;
  readonly url: string;
  readonly body: ReadableStream<Uint8Array> | null;
  readonly bodyUsed: boolean;
  arrayBuffer(): Promise<ArrayBuffer>;
  blob(): Promise<Blob>;
  bytes(): Promise<Uint8Array<ArrayBuffer>>;
  // biome-ignore lint/suspicious/noExplicitAny: as in browsers
  json(): Promise<any>;
  text(): Promise<string>;
}

interface Request extends Body {
  readonly method: string;
  readonly redirect: RequestRedirect;
  readonly signal: AbortSignal;
  clone(): Request;
}
declare var Request: { prototype: Request; new (input: RequestInfo | URL, init?: RequestInit): Request };

interface Response extends Body {
  readonly ok: boolean;
  readonly redirected: boolean;
  readonly status: number;
  /** It is empty in a response from `fetch`, as with HTTP/2. */
  readonly statusText: string;
  readonly type: string;
  clone(): Response;
}
declare var Response: {
  prototype: Response;
  new (body?: BodyInit | null, init?: ResponseInit): Response;
  error(): Response;
  json(value: unknown, init?: ResponseInit): Response;
  redirect(url: string | URL, status?: number): Response;
};

interface NamedValues<T> extends Iterable<[string, T]> {
  append(name: string, value: T): void;
  delete(name: string): void;
  get(name: string): T | null;
  has(name: string): boolean;
  set(name: string, value: T): void;
  entries(): IterableIterator<[string, T]>;
  keys(): IterableIterator<string>;
  values(): IterableIterator<T>;
  forEach(visit: (value: T, name: string, parent: this) => void, receiver?: unknown): void;
}

interface Headers extends NamedValues<string> {
  getSetCookie(): string[];
}
declare var Headers: { prototype: Headers; new (init?: HeadersInit): Headers };

interface URLSearchParams extends NamedValues<string> {
  readonly size: number;
  delete(name: string, value?: string): void;
  getAll(name: string): string[];
  has(name: string, value?: string): boolean;
  sort(): void;
}
declare var URLSearchParams: {
  prototype: URLSearchParams;
  new (init?: string | Iterable<readonly string[]> | Record<string, string>): URLSearchParams;
};

interface URL extends Record<"hash" | "host" | "hostname" | "href" | "password" | "pathname" | "port" | "protocol" | "search" | "username", string> {
  readonly origin: string;
  readonly searchParams: URLSearchParams;
  toJSON(): string;
}
declare var URL: {
  prototype: URL;
  new (url: string | URL, base?: string | URL): URL;
  canParse(url: string | URL, base?: string | URL): boolean;
  parse(url: string | URL, base?: string | URL): URL | null;
};

interface Blob extends Pick<Body, "arrayBuffer" | "bytes" | "text"> {
  readonly size: number;
  readonly type: string;
  slice(start?: number, end?: number, type?: string): Blob;
  stream(): ReadableStream<Uint8Array>;
}
declare var Blob: { prototype: Blob; new (parts?: BlobPart[], options?: { type?: string }): Blob };

interface File extends Blob {
  readonly lastModified: number;
  readonly name: string;
}
declare var File: { prototype: File; new (parts: BlobPart[], name: string, options?: { type?: string; lastModified?: number }): File };

interface FormData extends NamedValues<string | File> {
  append(name: string, value: string | Blob, fileName?: string): void;
  getAll(name: string): (string | File)[];
  set(name: string, value: string | Blob, fileName?: string): void;
}
declare var FormData: { prototype: FormData; new (): FormData };

interface Event {
  readonly target: EventTarget | null;
  readonly type: string;
}
declare var Event: { prototype: Event; new (type: string): Event };

interface EventTarget {
  addEventListener(type: string, listener: (event: Event) => void, options?: { once?: boolean; signal?: AbortSignal }): void;
  dispatchEvent(event: Event): boolean;
  removeEventListener(type: string, listener: (event: Event) => void): void;
}
declare var EventTarget: { prototype: EventTarget; new (): EventTarget };

interface AbortSignal extends EventTarget {
  readonly aborted: boolean;
  onabort: ((event: Event) => void) | null;
  // biome-ignore lint/suspicious/noExplicitAny: as in browsers
  readonly reason: any;
  throwIfAborted(): void;
}
declare var AbortSignal: {
  prototype: AbortSignal;
  new (): AbortSignal;
  abort(reason?: unknown): AbortSignal;
  any(signals: AbortSignal[]): AbortSignal;
  timeout(milliseconds: number): AbortSignal;
};

interface AbortController {
  readonly signal: AbortSignal;
  abort(reason?: unknown): void;
}
declare var AbortController: { prototype: AbortController; new (): AbortController };

interface DOMException extends Error {
  readonly code: number;
}
declare var DOMException: { prototype: DOMException; new (message?: string, name?: string): DOMException };

interface ReadableStream<T = unknown> extends AsyncIterable<T> {
  readonly locked: boolean;
  cancel(reason?: unknown): Promise<void>;
  getReader(): {
    cancel(reason?: unknown): Promise<void>;
    read(): Promise<{ done: false; value: T } | { done: true; value: undefined }>;
    releaseLock(): void;
  };
  tee(): [ReadableStream<T>, ReadableStream<T>];
}
interface ReadableStreamDefaultController<T = unknown> {
  close(): void;
  enqueue(chunk: T): void;
  error(reason?: unknown): void;
}
declare var ReadableStream: {
  prototype: ReadableStream;
  new <T>(source?: {
    start?(controller: ReadableStreamDefaultController<T>): unknown;
    pull?(controller: ReadableStreamDefaultController<T>): unknown;
    cancel?(reason: unknown): unknown;
  }): ReadableStream<T>;
};
