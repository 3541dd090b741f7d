/** Tests a provider in Node.js, without WebAssembly or a network. */

import { describe } from "./describe.ts";
import { type Diagnostic, formatPath, hasErrors, type Path } from "./diagnostics.ts";
import { HttpError, type HttpRequest, type RawResponse } from "./http.ts";
import { parseJson, stringifyJson } from "./json.ts";
import { declaresVariable, undeclaredVariable } from "./needs.ts";
import * as operations from "./operations.ts";
import { type AnyDescribed, type AnyProvider, type Members, member, objectType, type Provider } from "./provider.ts";
import type { Attributes, Config, Planned, State, Type } from "./schema.ts";
import type { LabHost } from "./testing/globals.ts";
import { emptyIdentity, recordsFailedCreate } from "./testing/identity.ts";
import { whyNotListed } from "./testing/listed.ts";
import { Loop } from "./testing/loop.ts";
import { declaredListings, declaredNeeds, declaredReads } from "./testing/manifest.ts";
import { whyNotRead } from "./testing/reads.ts";
import { protocolType, type Timeouts, withTimeoutsOf } from "./timeouts.ts";
import { conform, equal, expose, isKnown, part, UNKNOWN, type Value } from "./values.ts";
import { interrupted } from "./wait.ts";

/** A request, as a fake server receives it. */
export interface TestRequest extends HttpRequest {
  /** The path of the URL, with the query. */
  readonly path: string;
  json<T = unknown>(): T;
}

/** A fake server's response. The status is 200 by default. */
export interface TestResponse {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly json?: unknown;
  readonly body?: string | Uint8Array;
}

export interface LabOptions<A extends Attributes> {
  /** The provider's configuration. */
  readonly config?: Config<A>;
  /** Answers the provider's requests. It can throw an `HttpError` to simulate a network failure. */
  readonly server?: (request: TestRequest) => TestResponse | Promise<TestResponse>;
  /** Allows further requests before the apply, besides those that package.json lists under `pravo.needs.reads`. */
  readonly isRead?: (request: TestRequest) => boolean;
  /** The provider sees only those that package.json lists under `pravo.needs.env`. */
  readonly env?: Readonly<Record<string, string>>;
}

/** A step that failed. */
export class LabError extends Error {
  override readonly name = "LabError";

  /** @param recorded The attributes that pravo would record despite the failure. */
  constructor(
    readonly diagnostics: readonly Diagnostic[],
    readonly recorded?: Readonly<Record<string, unknown>>,
  ) {
    super(diagnostics.map(({ summary, detail }) => (detail === "" ? summary : `${summary}: ${detail}`)).join("\n"));
  }
}

export interface LabPlan<A extends Attributes> {
  readonly action: "create" | "update" | "replace" | "none";
  readonly planned: Partial<Planned<A>>;
  /** The attributes that force the replacement. */
  readonly replace: readonly string[];
}

type Of<M extends Members, Name extends keyof M> = M[Name]["attributes"];

/** A resource's configuration. It can have `timeouts` if the resource has `userTimeouts`. */
type ResourceConfig<A extends Attributes> = Config<A> | (Config<A> & { readonly timeouts?: Timeouts });

/** Performs the same steps as pravo. A step throws a {@link LabError} if the provider fails, contradicts its plan, or writes before the apply. */
export class Lab<A extends Attributes, C, R extends Members, D extends Members> {
  /** The warnings, progress messages and requests so far. */
  readonly warnings: Diagnostic[] = [];
  readonly progress: string[] = [];
  readonly requests: TestRequest[] = [];
  /** Set this to simulate Ctrl-C. Otherwise, pauses end immediately. */
  interrupted = false;

  readonly #provider: AnyProvider;
  readonly #options: LabOptions<A>;
  readonly #needs = declaredNeeds();
  readonly #reads = declaredReads();
  readonly #listings = declaredListings();
  /** What pravo stores for each object that a step has returned. It includes the private data and the time limits, which the object does not show. */
  readonly #stored = new WeakMap<object, operations.Stored>();
  #skipped = 0;
  #configured: Promise<{ configuration: unknown }> | undefined;

  constructor(provider: Provider<A, C, R, D>, options: LabOptions<A> = {}) {
    this.#provider = provider as unknown as AnyProvider;
    this.#options = options;
    describe(this.#provider, "0.0.0");
  }

  /** Validates and plans a configuration. `prior` is `null` for a new object. */
  async plan<N extends keyof R & string>(name: N, prior: State<Of<R, N>> | null, config: ResourceConfig<Of<R, N>>): Promise<LabPlan<Of<R, N>>> {
    const type = objectType(this.#resource(name));
    const { action, change, replace } = await this.#plan(name, prior, config);
    return { action, planned: { ...(expose(type, change.planned, "planned") as object) }, replace: replace.map(formatPath) };
  }

  async create<N extends keyof R & string>(name: N, config: ResourceConfig<Of<R, N>>): Promise<State<Of<R, N>>> {
    return this.#apply(name, (await this.#plan(name, null, config)).change);
  }

  /** Applies a new configuration. If the plan is a replacement, this deletes the object and creates another. */
  async update<N extends keyof R & string>(name: N, prior: State<Of<R, N>>, config: ResourceConfig<Of<R, N>>): Promise<State<Of<R, N>>> {
    const { action, change } = await this.#plan(name, prior, config);
    if (action === "replace") {
      await this.delete(name, prior);
      return this.create(name, config);
    }
    return action === "none" ? prior : this.#apply(name, change);
  }

  /** Refreshes an object. Returns `null` if it is gone. */
  async read<N extends keyof R & string>(name: N, recorded: State<Of<R, N>>): Promise<State<Of<R, N>> | null> {
    return this.#read(name, this.#load(name, recorded));
  }

  async delete<N extends keyof R & string>(name: N, recorded: State<Of<R, N>>): Promise<void> {
    const stored = this.#load(name, recorded);
    await this.#apply(name, { prior: stored.value, planned: null, config: null, private: stored.private });
  }

  /** Imports an object and reads it. Returns `null` if there is none. */
  async import<N extends keyof R & string>(name: N, id: string): Promise<State<Of<R, N>> | null> {
    const configuration = await this.#configuration();
    return this.#read(name, await this.#call(() => operations.importObject(this.#resource(name), configuration, id)));
  }

  async upgrade<N extends keyof R & string>(name: N, version: number, stored: object): Promise<State<Of<R, N>>> {
    const value = await this.#call(() => operations.upgrade(this.#resource(name), version, stringifyJson(stored)));
    return this.#store(name, { value, private: new Uint8Array() });
  }

  async readData<N extends keyof D & string>(name: N, config: Config<Of<D, N>>): Promise<State<Of<D, N>>> {
    const source = member(this.#provider.dataSources, name);
    const [configuration, valid] = [await this.#configuration(), await this.#validate(source, config)];
    return expose(objectType(source), await this.#call(() => operations.readData(source, configuration, valid)), "state") as never;
  }

  #resource(name: string) {
    return member(this.#provider.resources, name);
  }

  async #configuration(): Promise<unknown> {
    this.#configured ??= this.#validate(this.#provider, this.#options.config ?? {}).then((config) =>
      this.#call(() => operations.configure(this.#provider, config)),
    );
    return (await this.#configured).configuration;
  }

  async #validate(owner: AnyDescribed, raw: object): Promise<Value> {
    const config = conform(protocolType(owner), raw, "partial");
    await this.#call(() => operations.validate(owner, config));
    return config;
  }

  async #plan(name: string, recorded: object | null, raw: object) {
    const resource = this.#resource(name);
    const [prior, config] = [this.#load(name, recorded), await this.#validate(resource, raw)];
    const configuration = resource.plan && (await this.#configuration());
    const { planned, replace } = await this.#call(() => operations.plan(resource, configuration, prior.value, config));
    const change = { prior: prior.value, planned, config, private: prior.private };
    const inPlace = equal(protocolType(resource), planned, prior.value) ? "none" : "update";
    return { action: recorded === null ? "create" : replace.length > 0 ? "replace" : inPlace, change, replace } as const;
  }

  async #apply(name: string, change: operations.Change): Promise<never> {
    const [resource, configuration] = [this.#resource(name), await this.#configuration()];
    const { value, diagnostics } = await this.#run(true, () => operations.apply(resource, configuration, change));
    const empty = value?.value ? emptyIdentity(resource.attributes, change, value.value) : undefined;
    if (empty) {
      this.#report(hasErrors(diagnostics) ? diagnostics : [...diagnostics, empty]);
    }
    const contradiction = value && !hasErrors(diagnostics) && contradicted(protocolType(resource), change.planned, value.value, []);
    if (contradiction) {
      diagnostics.push({ severity: "error", summary: "The result differs from the plan", detail: formatPath(contradiction), path: contradiction });
    }
    const isInDoubt = value && change.prior === null && !recordsFailedCreate(resource, change, value.value);
    const recorded = value && this.#store(name, value);
    this.#report(diagnostics, isInDoubt ? undefined : recorded);
    return recorded as never;
  }

  async #read(name: string, stored: operations.Stored): Promise<never> {
    const configuration = await this.#configuration();
    return this.#store(name, await this.#call(() => operations.read(this.#resource(name), configuration, stored)));
  }

  #load(name: string, recorded: object | null): operations.Stored {
    const resource = this.#resource(name);
    const stored = this.#stored.get(recorded ?? {});
    const value = withTimeoutsOf(resource, conform(objectType(resource), recorded, "partial"), stored?.value ?? null);
    return { value, private: stored?.private ?? new Uint8Array() };
  }

  #store(name: string, stored: operations.Stored): never {
    const recorded = expose(objectType(this.#resource(name)), stored.value, "state");
    this.#stored.set(recorded ?? {}, stored);
    return recorded as never;
  }

  async #call<T>(operation: () => Promise<operations.Outcome<T>>): Promise<T> {
    const { value, diagnostics } = await this.#run(false, operation);
    this.#report(diagnostics);
    return value as T;
  }

  #report(diagnostics: readonly Diagnostic[], recorded?: Record<string, unknown>): void {
    const errors = diagnostics.filter(({ severity }) => severity === "error");
    this.warnings.push(...diagnostics.filter(({ severity }) => severity === "warning"));
    if (errors.length > 0) {
      throw new LabError(errors, recorded);
    }
  }

  #run<T>(mayWrite: boolean, operation: () => Promise<T>): Promise<T> {
    const loop = new Loop();
    let stall = () => {};
    const host: LabHost = {
      tasks: loop.tasks,
      needs: this.#needs,
      skipped: () => this.#skipped,
      send: (request, signal) => loop.exchange(() => this.#send(request, mayWrite), signal),
      log: (level, message) => console.error(`${level}: ${message}`),
      progress: (message) => this.progress.push(message),
      stopping: () => this.interrupted,
      projectId: () => "test",
      env: (name) => {
        if (declaresVariable(this.#needs, name)) {
          return this.#options.env?.[name];
        }
        const warning = undeclaredVariable(name);
        loop.tasks.warnings.set(name, warning);
        host.log("warn", `${warning.summary}. ${warning.detail}`);
        return undefined;
      },
      stalled: new Promise((_, reject) => {
        stall = () => reject(interrupted());
      }),
    };
    const skip = (milliseconds: number) => {
      this.#skipped += milliseconds;
    };
    return loop.run(host, operation, skip, stall);
  }

  async #send(sent: HttpRequest, mayWrite: boolean): Promise<RawResponse> {
    const { server, isRead } = this.#options;
    const { pathname, search } = new URL(sent.url);
    const request = { ...sent, path: pathname + search, json: <T>() => parseJson(new TextDecoder().decode(sent.body ?? undefined)) as T };
    const objection = mayWrite ? undefined : whyNotRead(request, this.#reads);
    if (server === undefined || (objection !== undefined && !isRead?.(request))) {
      throw new HttpError("denied", `${request.method} ${pathname}: ${server ? `only an apply may write; ${objection}` : "this Lab has no server"}`);
    }
    const refusal = whyNotListed(request, this.#listings, this.#reads);
    if (refusal !== undefined && !isRead?.(request)) throw new HttpError("denied", `${request.method} ${pathname}: ${refusal}`);
    this.requests.push(request);
    const { status = 200, headers = {}, json, body = json === undefined ? "" : stringifyJson(json) } = await server(request);
    const named = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value] as const);
    const lacksType = json !== undefined && !named.some(([name]) => name === "content-type");
    return {
      status,
      headers: lacksType ? [...named, ["content-type", "application/json"]] : named,
      body: typeof body === "string" ? new TextEncoder().encode(body) : body,
    };
  }
}

/** The first place where a result differs from a known part of its plan. */
function contradicted(type: Type, planned: Value, actual: Value, path: Path): Path | undefined {
  if (planned === UNKNOWN || equal(type, planned, actual)) {
    return undefined;
  }
  if (typeof planned !== "object" || planned === null || actual === null) {
    return path;
  }
  if (type.kind === "object") {
    const inner = Object.entries(type.attributes).map(([name, { type }]) =>
      contradicted(type, part(planned, name), part(actual, name), [...path, name]),
    );
    return inner.find((found) => found !== undefined);
  }
  const keys = Object.keys({ ...planned, ...(actual as object) });
  const differs =
    isKnown(planned) || ("element" in type && keys.some((key) => contradicted(type.element, part(planned, key), part(actual, key), [])));
  return differs ? path : undefined;
}
