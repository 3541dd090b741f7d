/** The body of a request or response. It becomes a stream only if somebody asks for one. */

import { concat } from "../text.ts";
import { Blob, bytesOf, FormData, streamOf, toMultipart } from "./form.ts";

export class Body {
  /** The default for the header Content-Type. */
  readonly type: string = "";
  #source: Uint8Array | ReadableStream<Uint8Array>;
  #isTaken = false;

  constructor(init: unknown) {
    const content = init instanceof FormData ? toMultipart(init) : init;
    this.#source = content instanceof ReadableStream ? content : bytesOf(content).slice();
    if (content instanceof Blob) {
      this.type = content.type;
    } else if (content instanceof URLSearchParams) {
      this.type = "application/x-www-form-urlencoded;charset=UTF-8";
    } else if (!(content instanceof ReadableStream || content instanceof ArrayBuffer || ArrayBuffer.isView(content))) {
      this.type = "text/plain;charset=UTF-8";
    }
  }

  /** The standard has no way to ask whether a stream was read, so this uses a field of web-streams-polyfill. */
  get isUsed(): boolean {
    return this.#isTaken || Reflect.get(this.#source, "_disturbed") === true;
  }

  get stream(): ReadableStream<Uint8Array> {
    if (this.#source instanceof Uint8Array) {
      this.#source = streamOf(this.#isTaken ? new Uint8Array() : this.#source);
    }
    return this.#source;
  }

  clone(): Body {
    const source = this.#unused();
    const [own, other] = source instanceof Uint8Array ? [source, source] : source.tee();
    this.#source = own;
    return new Body(other);
  }

  /** Moves the contents to a new body. */
  transfer(): Body {
    const moved = new Body(this.#unused());
    [this.#source, this.#isTaken] = [new Uint8Array(), true];
    return moved;
  }

  async read(): Promise<Uint8Array<ArrayBuffer>> {
    const [source, chunks] = [this.#unused(), [] as Uint8Array[]];
    this.#isTaken = true;
    for await (const chunk of source instanceof Uint8Array ? [source] : source) {
      if (!(chunk instanceof Uint8Array)) {
        throw new TypeError("the chunks of a body must be of type Uint8Array");
      }
      chunks.push(chunk);
    }
    return concat(chunks);
  }

  #unused(): Uint8Array | ReadableStream<Uint8Array> {
    if (this.isUsed) {
      throw new TypeError("the body has already been read");
    }
    return this.#source;
  }
}
