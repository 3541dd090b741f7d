/** When the signals from `AbortSignal.timeout` will abort. The host has to know that in advance to cut a request short. */

import type { Tasks } from "../tasks.ts";

const deadlines = new WeakMap<object, { readonly tasks: Tasks; readonly due: number }>();

export function setTimeLeft(signal: object, tasks: Tasks, milliseconds: number): void {
  deadlines.set(signal, { tasks, due: tasks.now + Math.ceil(milliseconds) });
}

/** It is infinite if the signal has no timer in this operation. */
export function timeLeft(signal: object | undefined, tasks: Tasks): number {
  const deadline = signal && deadlines.get(signal);
  return deadline?.tasks === tasks ? deadline.due - tasks.now : Infinity;
}
