/** What a provider implements. */

import { type Path, ProviderError } from "./diagnostics.ts";
import type { Attributes, Planned, State, Updated } from "./schema.ts";

type Awaitable<T> = T | Promise<T>;

/** Passed to every function of a provider. */
export interface Reporter {
  /** Reports a warning along with the result. */
  warn(summary: string, detail?: string, path?: Path): void;
}

/** Passed to the operations of a configured provider. */
export interface Context<C> extends Reporter {
  /** What the provider's `configure` returned. */
  readonly configuration: C;
}

/** Passed to the operations on a resource. */
export interface ResourceContext<C> extends Context<C> {
  /** Data such as an ETag, which is stored with the object but never displayed. Assign to it to change it. */
  private: Uint8Array;
}

/** Passed to `create`, `update` and `delete`. */
export interface ApplyContext<A extends Attributes, C> extends ResourceContext<C> {
  /**
   * Saves what has been done so far. If the operation then fails, pravo records the object with these attributes. The others come from the
   * plan in a create, and from the record otherwise. Call it as soon as the service has told you the ID of a new object, and
   * whenever an update has obtained a value that must not be lost.
   */
  partial(attributes: Partial<State<A>> | Partial<Updated<A>>): void;
  /** The time limit of this operation, for `waitFor`: the user's, or else `timeoutSeconds`, or else two minutes. */
  readonly timeoutMs: number;
}

/** Passed to `plan`. */
export interface PlanContext<A extends Attributes, C> extends Context<C> {
  /** Replaces the object if this attribute changes. */
  replace(attribute: keyof A & string): void;
}

interface Described<A extends Attributes> {
  readonly attributes: A;
  /** Shown by `pravo provider docs`, in Markdown. */
  readonly description?: string;
  /** Why it should no longer be used. */
  readonly deprecated?: string;
  /** Checks attributes against each other, and throws to reject them. It is deferred until all configured values are known. */
  validate?(config: Planned<A>, context: Reporter): Awaitable<void>;
}

/** What a key means for the object that has it. The manual's page "Relations between objects" explains them. */
type Relation =
  "identity" | "link" | "global_id" | "inside" | "contains" | "serves" | "overlaps" | "alters" | "keeps" | "owner" | "unlisted_contents";

/** A resource type with the attributes `A`, in a provider whose `configure` returns `C`. */
export interface Resource<A extends Attributes, C = unknown> extends Described<A> {
  /** The version of the stored form, 0 by default. If you increase it, implement `upgrade`. */
  readonly version?: number;
  /** The names that earlier releases had for this type. Their records can move to it, so it must keep or raise their `version`. */
  readonly formerNames?: readonly string[];
  /** How long a create, update or delete may take, up to a day. The default is pravo's `wall-clock` limit. */
  readonly timeoutSeconds?: number;
  /** Lets users set the time limits in a block `timeouts`. The SDK keeps that block, and passes the limit as `context.timeoutMs`. */
  readonly userTimeouts?: boolean;
  /**
   * `create` calls `partial` only after the service has confirmed that this very call has created the object, and not merely accepted the
   * request. pravo then records an object whose create fails later, even if the user has chosen its identity.
   */
  readonly confirmsCreate?: boolean;
  /** The form of the string that `import` takes, such as `"{index}/{name}"`. It is shown by `pravo provider docs`. */
  readonly importId?: string;
  /** Creating the object twice is harmless, so an interrupted create can simply run again. */
  readonly repeatable?: boolean;
  /** Templates for the keys that relate its objects to others, such as `{ inside: ["acme folder:{folder}"] }`. */
  readonly relations?: Readonly<Partial<Record<Relation, readonly string[]>>>;

  /**
   * Returns the plan with the computed attributes that can be known in advance, and without those that will change. `prior` is `null` for a
   * new object. It is deferred until all configured values are known, and must give the same result again during the apply.
   */
  plan?(prior: State<A> | null, planned: Planned<A>, context: PlanContext<A, C>): Awaitable<Planned<A>>;
  /** Creates the object, and returns the plan with its computed attributes filled in. */
  create(planned: Planned<A>, context: ApplyContext<A, C>): Awaitable<State<A>>;
  /** Returns the object as it is now. Return `null` only if the service says that it no longer exists; throw if you cannot tell. */
  read(recorded: State<A>, context: ResourceContext<C>): Awaitable<State<A> | null>;
  /**
   * Changes the object in place. It can be left out if every configurable attribute has `replace: true`.
   * Computed attributes arrive in `planned` with their recorded values, and keep those values if the result leaves them out.
   */
  update?(prior: State<A>, planned: Planned<A>, context: ApplyContext<A, C>): Awaitable<State<A> | Updated<A>>;
  /** Deletes the object. This should succeed if it is already gone. */
  delete(recorded: State<A>, context: ApplyContext<A, C>): Awaitable<void>;
  /** Turns the string in `$import` into the attributes that `read` needs to find the object. The others get their defaults. */
  import?(id: string, context: ResourceContext<C>): Awaitable<Partial<State<A>>>;
  /** Converts the attributes that an older `version` stored to the current form. Null attributes are absent from `stored`. */
  upgrade?(version: number, stored: Record<string, unknown>): Awaitable<Record<string, unknown>>;
}

/** A data source with the attributes `A`, in a provider whose `configure` returns `C`. */
export interface DataSource<A extends Attributes, C = unknown> extends Described<A> {
  /** Returns the configuration with its computed attributes filled in. */
  read(config: Planned<A>, context: Context<C>): Awaitable<State<A>>;
}

/** What a provider needs to know about a type to check that it expects the right configuration. */
interface Member<C> {
  readonly attributes: Attributes;
  readonly read: (object: never, context: ResourceContext<C>) => unknown;
}

export type Members<C = never> = Readonly<Record<string, Member<C>>>;

/** A provider. `src/provider.ts` exports one as its default. */
export interface Provider<A extends Attributes, C, R, D> extends Partial<Described<A>> {
  /** Builds what the operations get as `context.configuration`, such as an API client. It runs once for each instance of the component. */
  configure?(config: Planned<A>, context: Reporter): Awaitable<C>;
  /** Unless this is `false`, pravo runs several instances of the component. They share no variables, so a lock protects nothing. */
  readonly concurrent?: boolean;
  /** Resource types by name. */
  readonly resources?: R;
  /** Data sources by name. */
  readonly dataSources?: D;
}

type Empty = Record<never, never>;

/** Defines a provider, and infers its types. */
export function defineProvider<A extends Attributes = Empty, C = unknown, R extends Members = Empty, D extends Members = Empty>(
  provider: Provider<A, C, R & Members<C>, D & Members<C>> & (unknown extends C ? unknown : { readonly configure: unknown }),
): Provider<A, C, R, D> {
  return provider;
}

/** A provider as the SDK calls it. Values are checked against the schema at run time instead. */
export type AnyProvider = Provider<Attributes, unknown, Readonly<Record<string, AnyResource>>, Readonly<Record<string, AnyDataSource>>>;
export type AnyResource = Resource<Attributes, unknown>;
export type AnyDataSource = DataSource<Attributes, unknown>;
export type AnyDescribed = Partial<Described<Attributes>>;

export function objectType({ attributes = {} }: AnyDescribed) {
  return { kind: "object", attributes } as const;
}

/** A resource type or data source by its name. */
export function member<T>(members: Readonly<Record<string, T>> | undefined, name: string): T {
  const found = members && Object.hasOwn(members, name) ? members[name] : undefined;
  if (found === undefined) {
    throw new ProviderError("No such type", `The provider has no type ${JSON.stringify(name)}.`);
  }
  return found;
}
