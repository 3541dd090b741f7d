/** The event loop of one operation in `Lab`. Timers take no time, except while the fake server is answering. */

import { Tasks } from "../tasks.ts";
import { hosts, type LabHost } from "./globals.ts";

/** A test may mock the timers later. */
const { setImmediate, setTimeout, clearTimeout } = globalThis;

export class Loop {
  readonly tasks = new Tasks(() => this.#wake());
  /** For each request that is under way, the signal that can abort it. */
  readonly #underWay = new Set<{ readonly signal: AbortSignal | undefined }>();
  #wake = () => {};

  /** Runs the fake server, which is not a part of the operation. */
  async exchange<T>(serve: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    if (this.tasks.stage === "closed") {
      return new Promise(() => {});
    }
    const request = { signal };
    this.#underWay.add(request);
    try {
      // As in the component, a request leaves only after the microtasks.
      await new Promise((resolve) => setImmediate(resolve));
      signal?.throwIfAborted();
      return await hosts.run(undefined, serve);
    } finally {
      this.#underWay.delete(request);
      this.#wake();
    }
  }

  /** `skip` is told about the milliseconds of each pause, and `stall` that an interrupt has left nothing to wait for. */
  async run<T>(host: LabHost, operation: () => Promise<T>, skip: (milliseconds: number) => void, stall: () => void): Promise<T> {
    const { tasks } = this;
    const result = hosts.run(host, operation);
    let isDone = false;
    const finish = () => {
      isDone = true;
      this.#wake();
    };
    result.then(finish, finish);
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      const delay = tasks.nextDelay();
      if (isDone) {
        return result;
      }
      if ([...this.#underWay].some(({ signal }) => !signal?.aborted)) {
        if (!(await this.#change(delay))) {
          hosts.run(host, () => tasks.fireNext());
        }
      } else if (delay !== undefined) {
        skip(delay);
        hosts.run(host, () => tasks.fireNext(delay > 0 && host.stopping()));
      } else if (!tasks.reportIdle()) {
        host.stopping() ? stall() : await this.#change();
      }
    }
  }

  /** Waits for something to happen. Resolves to `false` if the time runs out first. */
  #change(milliseconds?: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = milliseconds === undefined ? undefined : setTimeout(resolve, milliseconds, false);
      this.#wake = () => {
        clearTimeout(timer);
        resolve(true);
      };
    });
  }
}
