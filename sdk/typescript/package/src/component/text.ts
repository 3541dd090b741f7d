/** UTF-8, for which QuickJS has no API. Its URI functions do the same conversion in native code. */

/** The most arguments to pass to one call. */
const CHUNK = 8192;
/** Matches non-ASCII bytes: a complete sequence in group 1, or else what the Encoding Standard replaces with one U+FFFD. */
const SEQUENCE =
  /([\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2})|\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]?|[\x80-\xff]/g;
/** Matches the start of a sequence that the next chunk may complete. */
const INCOMPLETE = /(?:[\xc2-\xdf]|[\xe0-\xef][\x80-\xbf]?|[\xf0-\xf4][\x80-\xbf]{0,2})$/;

export function encodeUtf8(text: string): Uint8Array {
  const binary = unescape(encodeURIComponent(text.toWellFormed()));
  const bytes = new Uint8Array(binary.length);
  for (let index = 0; index < binary.length; index++) {
    bytes[index] = binary.charCodeAt(index);
  }
  return bytes;
}

/** Keeps a byte order mark. Invalid sequences are replaced, unless `fatal` is set. */
export function decodeUtf8(bytes: Uint8Array, fatal = false): string {
  let binary = "";
  for (let start = 0; start < bytes.length; start += CHUNK) {
    binary += Reflect.apply(String.fromCharCode, null, bytes.subarray(start, start + CHUNK));
  }
  try {
    return decodeURIComponent(escape(binary));
  } catch {
    if (fatal) {
      throw new TypeError("the data is not valid UTF-8");
    }
    return binary.replace(SEQUENCE, (_, valid?: string) => (valid ? decodeURIComponent(escape(valid)) : "\ufffd"));
  }
}

export class Utf8Encoder {
  readonly encoding = "utf-8";

  encode(text = ""): Uint8Array {
    return encodeUtf8(String(text));
  }
}

export class Utf8Decoder {
  readonly encoding = "utf-8";
  readonly fatal: boolean;
  readonly ignoreBOM: boolean;
  #pending: Uint8Array = new Uint8Array();
  #hasStarted = false;

  constructor(label = "utf-8", { fatal = false, ignoreBOM = false } = {}) {
    if (!/^utf-?8$/i.test(label)) {
      throw new RangeError(`TextDecoder supports only UTF-8 in a provider, not ${label}`);
    }
    this.fatal = fatal;
    this.ignoreBOM = ignoreBOM;
  }

  decode(input: ArrayBuffer | ArrayBufferView = new Uint8Array(), { stream = false } = {}): string {
    const bytes = concat([this.#pending, viewBytes(input)]);
    const end = bytes.length - (stream ? (INCOMPLETE.exec(String.fromCharCode(...bytes.subarray(-3)))?.[0].length ?? 0) : 0);
    const dropsMark = !this.ignoreBOM && !this.#hasStarted;
    this.#pending = bytes.slice(end);
    this.#hasStarted = stream && (this.#hasStarted || end > 0);
    const text = decodeUtf8(bytes.subarray(0, end), this.fatal);
    return dropsMark && text.startsWith("\ufeff") ? text.slice(1) : text;
  }
}

export function viewBytes(source: ArrayBuffer | ArrayBufferView): Uint8Array {
  return ArrayBuffer.isView(source) ? new Uint8Array(source.buffer, source.byteOffset, source.byteLength) : new Uint8Array(source);
}

/** The result is always a copy. */
export function concat(chunks: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const all = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    all.set(chunk, offset);
    offset += chunk.length;
  }
  return all;
}
