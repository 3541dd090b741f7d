import assert from "node:assert/strict";
import { test } from "node:test";
import { QueuedPromise, runMicrotasks, trackRejections } from "../package/src/component/promise.ts";

const Queued = QueuedPromise as unknown as PromiseConstructor;
const unhandled = new Map<object, unknown>();
trackRejections(unhandled, true);

/** Starts chains that race each other, so that the log also shows how many microtasks each takes. */
function start(P: PromiseConstructor): string[] {
  const log: string[] = [];
  const fail = (reason: string) => () => {
    throw reason;
  };
  const thenable = (then: (resolve: (value: string) => void) => void) => ({ then });
  const cycle: Promise<unknown> = P.resolve().then(() => cycle);
  const chains = [
    P.resolve(1).then((number) => P.resolve(number + 1)),
    P.reject("skipped").then(() => "never"),
    P.resolve("kept").then(null).finally(String),
    P.resolve().finally(fail("in finally")),
    new P(fail("in the executor")),
    new P((resolve, reject) => [resolve(P.resolve("first")), reject("second")]),
    P.resolve(thenable((resolve) => [resolve("once"), resolve("twice"), fail("late")()])),
    P.resolve(thenable(fail("in then"))),
    P.all([1, P.resolve(2)]),
    P.race([new P(() => {}), P.reject("raced")]),
    P.any([P.reject("a"), P.resolve("b")]),
    cycle.catch((error: Error) => error.name),
  ];
  for (const chain of chains) {
    chain.then(
      (value) => log.push(`fulfilled ${value}`),
      (reason) => log.push(`rejected ${reason}`),
    );
  }
  return log;
}

test("promises settle like the built-in ones, and in the same order", async () => {
  const [expected, actual] = [start(Promise), start(Queued)];
  await new Promise(setImmediate);
  runMicrotasks();
  assert.equal(expected.length, 12);
  assert.deepEqual(actual, expected);
  assert.deepEqual([...unhandled.values()], []);
});

test("a rejection that nothing handles is reported once", () => {
  void Queued.reject("lost").then(String);
  const late = Queued.reject("handled later");
  runMicrotasks();
  late.catch(String);
  runMicrotasks();
  assert.deepEqual([...unhandled.values()], ["lost"]);
});
