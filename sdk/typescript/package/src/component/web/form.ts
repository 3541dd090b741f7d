/** `Blob`, `File` and `FormData`. */

import { concat, decodeUtf8, encodeUtf8, viewBytes } from "../text.ts";
import { Pairs } from "./pairs.ts";

const contents = new WeakMap<object, Uint8Array>();

/** The bytes of a blob or a buffer, without copying them. Anything else counts as text. */
export function bytesOf(part: unknown): Uint8Array {
  return part instanceof ArrayBuffer || ArrayBuffer.isView(part) ? viewBytes(part) : (contents.get(part as object) ?? encodeUtf8(String(part)));
}

export function streamOf(bytes: Uint8Array): ReadableStream<Uint8Array> {
  return new ReadableStream({
    start(controller) {
      if (bytes.length > 0) {
        controller.enqueue(bytes.slice());
      }
      controller.close();
    },
  });
}

export class Blob {
  readonly type: string;

  constructor(parts: Iterable<unknown> = [], { type = "" } = {}) {
    contents.set(this, concat(Array.from(parts, bytesOf)));
    this.type = /^[ -~]*$/.test(type) ? type.toLowerCase() : "";
  }

  get size(): number {
    return bytesOf(this).length;
  }

  slice(start?: number, end?: number, type = ""): Blob {
    return new Blob([bytesOf(this).subarray(start, end)], { type });
  }

  stream(): ReadableStream<Uint8Array> {
    return streamOf(bytesOf(this));
  }

  async bytes(): Promise<Uint8Array> {
    return bytesOf(this).slice();
  }

  async arrayBuffer(): Promise<ArrayBuffer> {
    return bytesOf(this).slice().buffer;
  }

  async text(): Promise<string> {
    return new TextDecoder().decode(bytesOf(this));
  }
}

export class File extends Blob {
  #lastModified: number | undefined;

  constructor(
    parts: Iterable<unknown>,
    readonly name: string,
    options: { type?: string; lastModified?: number } = {},
  ) {
    super(parts, options);
    this.#lastModified = options.lastModified;
  }

  /** Only those who ask for this need a clock. */
  get lastModified(): number {
    this.#lastModified ??= Date.now();
    return this.#lastModified;
  }
}

function toField(name: string, value: unknown, fileName?: string): [string, string | File] {
  if (!(value instanceof Blob)) {
    return [String(name), String(value)];
  }
  return [String(name), value instanceof File && fileName === undefined ? value : new File([value], fileName ?? "blob", { type: value.type })];
}

export class FormData extends Pairs<string | File> {
  #fields: [string, string | File][] = [];

  append(name: string, value: unknown, fileName?: string): void {
    this.#fields.push(toField(name, value, fileName));
  }

  set(name: string, value: unknown, fileName?: string): void {
    const first = this.#fields.findIndex(([other]) => other === name);
    this.delete(name);
    this.#fields.splice(first < 0 ? this.#fields.length : first, 0, toField(name, value, fileName));
  }

  delete(name: string): void {
    this.#fields = this.#fields.filter(([other]) => other !== name);
  }

  has(name: string): boolean {
    return this.get(name) !== null;
  }

  get(name: string): string | File | null {
    return this.getAll(name)[0] ?? null;
  }

  getAll(name: string): (string | File)[] {
    return this.#fields.filter(([other]) => other === name).map(([, value]) => value);
  }

  entries(): IterableIterator<[string, string | File]> {
    return this.#fields.values();
  }
}

/** Encodes a form. The boundary is not random, so it needs no grant, and a recording matches its replay. */
export function toMultipart(form: FormData): Blob {
  const withCrLf = (text: string) => text.replace(/\r\n?|\n/g, "\r\n");
  const quote = (text: string) => `"${text.replace(/[\r\n"]/g, encodeURIComponent)}"`;
  const parts = Array.from(form, ([name, value]) => {
    const head = `Content-Disposition: form-data; name=${quote(withCrLf(name))}`;
    return typeof value === "string"
      ? new Blob([`${head}\r\n\r\n${withCrLf(value)}`])
      : new Blob([`${head}; filename=${quote(value.name)}\r\nContent-Type: ${value.type || "application/octet-stream"}\r\n\r\n`, value]);
  });
  const taken = new Set(parts.flatMap((part) => decodeUtf8(bytesOf(part)).match(/pravo-\d+-boundary/g) ?? []));
  let boundary = "pravo-0-boundary";
  for (let number = 1; taken.has(boundary); number++) {
    boundary = `pravo-${number}-boundary`;
  }
  const delimited = parts.flatMap((part) => [`--${boundary}\r\n`, part, "\r\n"]);
  return new Blob([...delimited, `--${boundary}--\r\n`], { type: `multipart/form-data; boundary=${boundary}` });
}
