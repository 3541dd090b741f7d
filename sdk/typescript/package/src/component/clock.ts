/** Connects `Date` and `performance` to the host's clocks. The engine's own clocks stand still, so that builds are reproducible. */

import monotonicClock from "wasi:clocks/monotonic-clock@0.2.0";
import wallClock from "wasi:clocks/wall-clock@0.2.0";
import { replaceClock } from "../date.ts";
import { isLoading } from "../host.ts";
import { requireNeed } from "../needs.ts";
import { frames, isOwn } from "../stack.ts";
import { build } from "./build.ts";

/** Modules are loaded during the build, whose time must not end up in the component. The build turns this error into a warning. */
function whileLoading(): number {
  const [caller] = build.allowsEarlyDate ? [] : frames(new Error());
  if (caller !== undefined && isOwn(caller)) {
    throw new Error(`the date is read while a module loads, ${caller}`);
  }
  return 0;
}

replaceClock(() => {
  if (isLoading()) {
    return whileLoading();
  }
  const { seconds, nanoseconds } = wallClock.now();
  if (Number(seconds) === 0) {
    requireNeed(build.needs, "clock");
    throw new Error("the provider reads the date, which is not granted; allow it with $allow: clock: true");
  }
  return Number(seconds) * 1000 + Math.floor(nanoseconds / 1e6);
});

Object.assign(globalThis, { performance: { now: () => (isLoading() ? 0 : Number(monotonicClock.now()) / 1e6) } });
