/** The event loop of one call: it runs microtasks, sends the requests that they have queued, and sleeps until the next timer. */

import imported from "pravo:provider/host@0.1.0";
import http, { type Failure, type Request, type Response } from "pravo:provider/http@0.2.0";
import project from "pravo:provider/project@0.2.0";
import wait from "pravo:provider/wait@0.2.0";
import environment from "wasi:cli/environment@0.2.0";
import { ProviderError } from "../diagnostics.ts";
import { type Host, provideHost } from "../host.ts";
import { HttpError, type HttpRequest, type RawResponse } from "../http.ts";
import { declaresVariable, undeclaredVariable } from "../needs.ts";
import type { Outcome } from "../operations.ts";
import { Tasks } from "../tasks.ts";
import { interrupted } from "../wait.ts";
import { build } from "./build.ts";
import { timeLeft } from "./deadlines.ts";
import { runMicrotasks, trackRejections } from "./promise.ts";
import { decodeUtf8, encodeUtf8 } from "./text.ts";

interface Queued {
  readonly request: Request;
  readonly signal: AbortSignal | undefined;
  readonly resolve: (response: RawResponse) => void;
  readonly reject: (error: HttpError) => void;
}

const requests: Queued[] = [];
/** What modules start while they load belongs to the first operation. */
let tasks = new Tasks();
trackRejections(tasks.unhandled, false);

export function currentTasks(): Tasks {
  return tasks;
}

/** Runs an operation to its end. `withCallers` gives better stack traces, but makes promises slower. */
export function block<T>(operation: () => Promise<Outcome<T>>, withCallers: boolean): Outcome<T> {
  const stalled = Promise.withResolvers<never>();
  const host = createHost(stalled.promise);
  provideHost(() => host);
  trackRejections(tasks.unhandled, withCallers);
  let finish: (() => Outcome<T>) | undefined;
  operation().then(
    (outcome) => {
      finish = () => outcome;
    },
    (crash: unknown) => {
      finish = () => {
        throw crash;
      };
    },
  );
  for (runMicrotasks(); finish === undefined; runMicrotasks()) {
    const delay = tasks.nextDelay();
    if (requests.length > 0) {
      sendQueued();
    } else if (delay !== undefined) {
      tasks.fireNext(delay > 0 && !wait.sleep(BigInt(delay)));
    } else if (!tasks.reportIdle()) {
      stalled.reject(imported.stopping() ? interrupted() : new ProviderError("The provider is stuck", "It awaits a promise that never settles."));
    }
  }
  tasks = new Tasks();
  return finish();
}

/** Requests that were started together, as by `Promise.all`, are sent concurrently. */
function sendQueued(): void {
  const batch = requests.splice(0).filter(({ signal }) => !signal?.aborted);
  const limits = batch.map(({ signal }) => Math.max(timeLeft(signal, tasks), 0));
  const limited = batch.map(({ request }, index) =>
    Number.isFinite(limits[index]) ? { ...request, timeoutMs: BigInt(limits[index] ?? 0) } : request,
  );
  const start = performance.now();
  const results = http.sendAll(limited);
  const deliver = (tag?: "ok") => {
    for (const [index, result] of results.entries()) {
      if (tag === undefined || result.tag === tag) {
        result.tag === "ok" ? batch[index]?.resolve(liftResponse(result.val)) : batch[index]?.reject(liftFailure(result.val));
      }
    }
  };
  // Libraries limit the time of a `fetch` with a timer, which could not fire while the host was at work.
  if (batch.some(({ signal }) => signal)) {
    const reached = limits.filter((limit, index) => Number.isFinite(limit) && results[index]?.tag === "err" && results[index].val.code === "timeout");
    tasks.now += Math.max(Math.floor(performance.now() - start), ...reached);
    // Of several responses, any may have arrived in time.
    if (batch.length > 1) {
      deliver("ok");
    }
    for (runMicrotasks(); tasks.isOverdue(); runMicrotasks()) {
      tasks.fireNext();
    }
  }
  deliver();
}

function lowerRequest({ method, url, headers, body, timeoutMs, retry }: HttpRequest): Request {
  return {
    method,
    url,
    headers: Object.entries(headers).map(([name, value]) => [name, encodeUtf8(value)]),
    body: body && { tag: "bytes", val: body },
    timeoutMs: timeoutMs === null ? null : BigInt(Math.max(Math.ceil(timeoutMs), 0)),
    retry,
    saveTo: null,
    tls: null,
  };
}

function liftResponse({ status, headers, body }: Response): RawResponse {
  return { status, headers: headers.map(([name, value]) => [name, decodeUtf8(value)]), body };
}

function liftFailure({ code, message }: Failure): HttpError {
  return new HttpError(code === "file" ? "other" : code, message);
}

function createHost(stalled: Promise<never>): Host {
  return {
    tasks,
    send: (request, signal) =>
      new Promise((resolve, reject) => tasks.stage !== "closed" && requests.push({ request: lowerRequest(request), signal, resolve, reject })),
    log: (level, message) => imported.log(level, message),
    progress: (message) => imported.progress(message),
    stopping: () => imported.stopping(),
    projectId: () => project.id(),
    env(name) {
      const value = environment.getEnvironment().find(([other]) => other === name)?.[1];
      if (value === undefined && !declaresVariable(build.needs, name)) {
        tasks.warnings.set(name, undeclaredVariable(name));
      }
      return value;
    },
    stalled,
  };
}
