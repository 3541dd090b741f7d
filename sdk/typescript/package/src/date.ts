/** Makes `Date` take the current time from a function. */
export function replaceClock(now: () => number): void {
  Date.now = now;
  globalThis.Date = new Proxy(Date, {
    construct: (target, values, subclass) => Reflect.construct(target, values.length === 0 ? [now()] : values, subclass),
    apply: (target) => new target(now()).toString(),
  });
  Date.prototype.constructor = Date;
}
