/** The timers and the unfinished work of one operation. The event loops of the component and of `Lab` both run on this. */

import { type Diagnostic, diagnose, ProviderError } from "./diagnostics.ts";
import { noteCaller } from "./stack.ts";

interface Timer {
  readonly due: number;
  readonly delay: number;
  readonly fire: () => void;
  readonly repeats?: boolean;
  /** Only the SDK's own pauses have these. */
  readonly interrupt?: () => void;
  readonly abandon?: () => Error;
}

const NOT_AWAITED = "The provider did not wait for this. Its code probably lacks an await.";
/** How many timers without a delay still run after an operation. Libraries release their locks in those. */
const MAX_FINAL_TIMERS = 100;
/** No operation may take longer, so an interval ends then. */
const DAY = 86_400_000;

/** IDs are never reused, since a library may clear a timer of an earlier operation. */
let lastTimer = 0;
/** The reasons with which competitors of `Promise.race` and `Promise.any` were rejected. */
const raced = new WeakSet<object>();

/** Makes races note their losers. A pause that has lost one is a time limit, and not forgotten work. */
export function watchRaces(): void {
  for (const name of ["race", "any"] as const) {
    const original = Promise[name];
    Promise[name] = function (this: PromiseConstructor, values: Iterable<unknown>) {
      const competitors = Array.from(values, (value) => this.resolve(value));
      for (const competitor of competitors) {
        competitor.then(undefined, (reason) => raced.add(Object(reason)));
      }
      return Reflect.apply(original, this, [competitors]);
    };
  }
}

export class Tasks {
  /** The milliseconds that have passed. Timers use this instead of a clock, which would need a grant. */
  now = 0;
  /** After the provider's function has returned, its requests are still sent until the operation is closed. */
  stage: "running" | "returned" | "closed" = "running";
  /** The failures that nothing has handled, by their promise or request. */
  readonly unhandled = new Map<object, unknown>();
  readonly warnings = new Map<string, Diagnostic>();

  readonly #timers = new Map<number, Timer>();
  readonly #onChange: () => void;
  #onIdle: (() => void) | undefined;

  /** @param onChange Called when there is something new for the event loop. */
  constructor(onChange = () => {}) {
    this.#onChange = onChange;
  }

  addTimer(milliseconds: unknown, timer: Omit<Timer, "due" | "delay">): number {
    const wanted = Math.ceil(Number(milliseconds));
    const delay = Math.max(Number.isFinite(wanted) ? wanted : 0, timer.repeats ? 1 : 0);
    this.#timers.set(++lastTimer, { ...timer, delay, due: this.now + delay });
    this.#onChange();
    return lastTimer;
  }

  removeTimer(id: number): boolean {
    return this.#timers.delete(id);
  }

  /** Resolves to `false` if the operator interrupts the run. `caller` has the stack trace of the call that the pause is a part of. */
  sleep(milliseconds: number, caller = new Error()): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const abandon = () => {
        const unfinished = new ProviderError("The operation ended while its sleep or waitFor was still running");
        noteCaller(unfinished, caller);
        reject(unfinished);
        return unfinished;
      };
      this.addTimer(milliseconds, { fire: () => resolve(true), interrupt: () => resolve(false), abandon });
    });
  }

  /** How long it is until the next timer, if one may still fire. */
  nextDelay(): number | undefined {
    const next = this.stage === "running" ? this.#next() : undefined;
    return next && Math.max(next[1].due - this.now, 0);
  }

  /** Whether a timer has run out during a request. */
  isOverdue(): boolean {
    const timer = this.stage === "running" ? this.#next()?.[1] : undefined;
    return timer !== undefined && (timer.due < this.now || (timer.due === this.now && timer.delay > 0));
  }

  fireNext(isInterrupted = false): void {
    const next = this.#next();
    if (next && isInterrupted) {
      this.#timers.delete(next[0]);
      next[1].interrupt?.();
    } else if (next) {
      this.#fire(...next);
    }
  }

  /** The event loop calls this if no microtask or request is left. Returns whether `finish` was waiting for that. */
  reportIdle(): boolean {
    const waiting = this.#onIdle;
    this.#onIdle = undefined;
    waiting?.();
    return waiting !== undefined;
  }

  /** Waits for the remaining requests, and reports the work that has failed unnoticed or cannot end. */
  async finish(hasFailed: boolean): Promise<Diagnostic[]> {
    this.stage = "returned";
    await this.#idle();
    for (let count = 0; count < MAX_FINAL_TIMERS; count++) {
      const immediate = [...this.#timers].find(([, { delay }]) => delay === 0);
      if (!immediate) break;
      this.#fire(...immediate);
      await this.#idle();
    }
    this.stage = "closed";
    const failures = new Set(this.unhandled.values());
    const abandoned = hasFailed ? [] : [...this.#timers.values()].flatMap((timer) => timer.abandon?.() ?? []);
    if (abandoned.length > 0) {
      await this.#idle();
    }
    const unfinished = abandoned.filter((error) => !raced.has(error)).slice(0, 1);
    return [...this.warnings.values(), ...[...failures, ...unfinished].flatMap((error) => diagnose(error, NOT_AWAITED))];
  }

  #idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle = resolve;
      this.#onChange();
    });
  }

  #next(): [number, Timer] | undefined {
    let first: [number, Timer] | undefined;
    for (const other of this.#timers) {
      first = first && first[1].due <= other[1].due ? first : other;
    }
    return first;
  }

  #fire(id: number, timer: Timer): void {
    this.now = Math.max(this.now, timer.due);
    this.#timers.delete(id);
    if (timer.repeats && this.now < DAY) {
      this.#timers.set(id, { ...timer, due: this.now + timer.delay });
    }
    // As a promise, so that an exception becomes an error of the operation.
    void Promise.resolve().then(timer.fire);
  }
}
