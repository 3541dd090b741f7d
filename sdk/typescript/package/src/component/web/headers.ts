import { Pairs } from "./pairs.ts";

export type HeadersInit = Iterable<readonly string[]> | Readonly<Record<string, string>>;

export const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

function checkName(name: unknown): string {
  if (!TOKEN.test(String(name))) {
    throw new TypeError(`${JSON.stringify(name)} is not a valid header name`);
  }
  return String(name).toLowerCase();
}

/** The error does not quote the value, which may be a secret. */
function checkValue(name: unknown, value: unknown): string {
  const text = String(value).replace(/^[ \t\r\n]+|[ \t\r\n]+$/g, "");
  if (/[\0\r\n\u0100-\uffff]/.test(text)) {
    throw new TypeError(`the header ${name} has an invalid value`);
  }
  return text;
}

export class Headers extends Pairs<string> {
  readonly #values = new Map<string, string[]>();

  constructor(init: HeadersInit = []) {
    super();
    for (const pair of Symbol.iterator in init ? init : Object.entries(init)) {
      if (pair.length !== 2) {
        throw new TypeError("a header must be a pair of a name and a value");
      }
      this.append(pair[0], pair[1]);
    }
  }

  append(name: unknown, value: unknown): void {
    const key = checkName(name);
    this.#values.set(key, [...(this.#values.get(key) ?? []), checkValue(name, value)]);
  }

  set(name: string, value: string): void {
    this.#values.set(checkName(name), [checkValue(name, value)]);
  }

  delete(name: string): void {
    this.#values.delete(checkName(name));
  }

  has(name: string): boolean {
    return this.#values.has(checkName(name));
  }

  get(name: string): string | null {
    const key = checkName(name);
    return this.#values.get(key)?.join(key === "cookie" ? "; " : ", ") ?? null;
  }

  getSetCookie(): string[] {
    return [...(this.#values.get("set-cookie") ?? [])];
  }

  *entries(): IterableIterator<[string, string]> {
    for (const name of [...this.#values.keys()].sort()) {
      for (const value of name === "set-cookie" ? this.getSetCookie() : [this.get(name)]) {
        if (value !== null) {
          yield [name, value];
        }
      }
    }
  }
}
