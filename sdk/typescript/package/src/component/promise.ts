/**
 * Promises whose callbacks the SDK can run.
 *
 * pravo's calls are synchronous, and componentize-qjs never runs QuickJS's own job queue during one. So the build compiles `async` functions
 * to generators, and this class replaces the global `Promise`.
 */

import { noteCaller } from "../stack.ts";

type Callback = ((value: unknown) => unknown) | null | undefined;
type Settle = (value: unknown) => void;

let microtasks: (() => void)[] = [];
let unhandled = new Map<object, unknown>();
let notesCallers = false;

export function enqueue(task: () => void): void {
  microtasks.push(task);
}

/** Runs microtasks until there are none left. */
export function runMicrotasks(): void {
  while (microtasks.length > 0) {
    const tasks = microtasks;
    microtasks = [];
    for (const task of tasks) {
      task();
    }
  }
}

/**
 * Sets where the rejections that nothing has handled are kept. With `withCallers`, a rejection also notes where its promise was created, since
 * QuickJS has no asynchronous stack traces.
 */
export function trackRejections(into: Map<object, unknown>, withCallers: boolean): void {
  [unhandled, notesCallers] = [into, withCallers];
}

export class QueuedPromise {
  #state: "pending" | "fulfilled" | "rejected" = "pending";
  #result: unknown;
  #reactions: (() => void)[] = [];
  #caller: Error | undefined;

  constructor(executor: (resolve: Settle, reject: Settle) => void, isDerived = false) {
    this.#caller = notesCallers && !isDerived ? new Error() : undefined;
    this.#follow(executor);
  }

  static resolve(value: unknown): QueuedPromise {
    return value instanceof QueuedPromise ? value : new QueuedPromise((resolve) => resolve(value), true);
  }

  // biome-ignore lint/suspicious/noThenProperty: this is a promise
  then(onFulfilled?: Callback, onRejected?: Callback): QueuedPromise {
    return new QueuedPromise((resolve, reject) => {
      const react = () => {
        const [callback, pass] = this.#state === "fulfilled" ? [onFulfilled, resolve] : [onRejected, reject];
        try {
          typeof callback === "function" ? resolve(callback(this.#result)) : pass(this.#result);
        } catch (thrown) {
          reject(thrown);
        }
      };
      unhandled.delete(this);
      this.#state === "pending" ? this.#reactions.push(react) : enqueue(react);
    }, true);
  }

  /** Runs an executor or a thenable's `then`. Only the first of its calls and exceptions counts. */
  #follow(executor: (resolve: Settle, reject: Settle) => void): void {
    let isDecided = false;
    const once = (settle: Settle) => (value: unknown) => {
      if (!isDecided) {
        isDecided = true;
        settle(value);
      }
    };
    const reject = once((reason) => this.#settle("rejected", reason));
    try {
      executor(
        once((value) => this.#resolve(value)),
        reject,
      );
    } catch (thrown) {
      reject(thrown);
    }
  }

  #resolve(value: unknown): void {
    try {
      if (value === this) {
        throw new TypeError("a promise cannot be resolved with itself");
      }
      const then: unknown = Object(value) === value ? (value as { then?: unknown }).then : undefined;
      if (typeof then === "function") {
        enqueue(() => this.#follow((resolve, reject) => then.call(value, resolve, reject)));
      } else {
        this.#settle("fulfilled", value);
      }
    } catch (thrown) {
      this.#settle("rejected", thrown);
    }
  }

  #settle(state: "fulfilled" | "rejected", result: unknown): void {
    this.#state = state;
    this.#result = result;
    if (state === "rejected" && this.#caller) {
      noteCaller(result, this.#caller);
    }
    this.#caller = undefined;
    if (state === "rejected" && this.#reactions.length === 0) {
      unhandled.set(this, result);
    }
    this.#reactions.splice(0).forEach(enqueue);
  }
}

// The standard defines everything else, such as `all` and `finally`, in terms of the constructor and `then`.
for (const [target, native] of [
  [QueuedPromise, Promise],
  [QueuedPromise.prototype, Promise.prototype],
] as const) {
  for (const key of Reflect.ownKeys(native).filter((key) => !Object.hasOwn(target, key))) {
    Object.defineProperty(target, key, Object.getOwnPropertyDescriptor(native, key) ?? {});
  }
}
