/** `AbortController`, and the events that it is built on. */

import { setTimeLeft, timeLeft } from "../deadlines.ts";
import { currentTasks } from "../loop.ts";

type Listener = ((event: Event) => void) | { handleEvent(event: Event): void };
type ListenerOptions = { readonly once?: boolean; readonly signal?: AbortSignal };

export class Event {
  target: EventTarget | null = null;
  currentTarget: EventTarget | null = null;

  constructor(readonly type: string) {}
}

export class EventTarget {
  readonly #listeners = new Map<string, Map<Listener, ListenerOptions | undefined>>();

  addEventListener(type: string, listener: Listener | null, options?: ListenerOptions): void {
    const listeners = this.#listeners.get(type) ?? new Map();
    if (listener && !listeners.has(listener) && !options?.signal?.aborted) {
      this.#listeners.set(type, listeners.set(listener, options));
      options?.signal?.addEventListener("abort", () => listeners.delete(listener));
    }
  }

  removeEventListener(type: string, listener: Listener): void {
    this.#listeners.get(type)?.delete(listener);
  }

  dispatchEvent(event: Event): boolean {
    const listeners = this.#listeners.get(event.type);
    [event.target, event.currentTarget] = [this, this];
    for (const [listener, options] of [...(listeners ?? [])]) {
      try {
        if (options?.once ? listeners?.delete(listener) : listeners?.has(listener)) {
          typeof listener === "function" ? listener.call(this, event) : listener.handleEvent(event);
        }
      } catch (thrown) {
        // The other listeners still run, and the operation fails.
        void Promise.reject(thrown);
      }
    }
    return true;
  }
}

const reasons = new WeakMap<AbortSignal, unknown>();

function abort(signal: AbortSignal, reason: unknown = new DOMException("This operation was aborted", "AbortError")): AbortSignal {
  if (!signal.aborted) {
    reasons.set(signal, reason);
    signal.dispatchEvent(new Event("abort"));
  }
  return signal;
}

export class AbortSignal extends EventTarget {
  onabort: ((event: Event) => void) | null = null;

  constructor() {
    super();
    this.addEventListener("abort", (event) => this.onabort?.(event));
  }

  static abort(reason?: unknown): AbortSignal {
    return abort(new AbortSignal(), reason);
  }

  static timeout(milliseconds: number): AbortSignal {
    const signal = new AbortSignal();
    setTimeout(() => abort(signal, new DOMException("The operation was aborted due to timeout", "TimeoutError")), milliseconds);
    setTimeLeft(signal, currentTasks(), milliseconds);
    return signal;
  }

  static any(signals: Iterable<AbortSignal>): AbortSignal {
    const [signal, sources, tasks] = [new AbortSignal(), [...signals], currentTasks()];
    for (const source of sources) {
      const follow = () => abort(signal, source.reason);
      source.aborted ? follow() : source.addEventListener("abort", follow, { signal });
    }
    setTimeLeft(signal, tasks, Math.min(...sources.map((source) => timeLeft(source, tasks))));
    return signal;
  }

  get aborted(): boolean {
    return reasons.has(this);
  }

  get reason(): unknown {
    return reasons.get(this);
  }

  throwIfAborted(): void {
    if (this.aborted) {
      throw this.reason;
    }
  }
}

export class AbortController {
  readonly signal = new AbortSignal();

  abort(reason?: unknown): void {
    abort(this.signal, reason);
  }
}
