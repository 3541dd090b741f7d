/** Attributes and their types, from which TypeScript infers the types of configuration, plan and state. */

/** The TypeScript types of one value at each stage. `undefined` makes an attribute optional, and `never` removes it. */
interface Stages<Config = unknown, Planned = Config, State = Planned> {
  readonly config: Config;
  readonly planned: Planned;
  readonly state: State;
}

/** Returns what is wrong with a configured value, or `undefined` if it is valid. */
export type Check<T> = (value: T) => string | undefined;

export interface ScalarType {
  readonly kind: "string" | "number" | "bigint" | "boolean";
  readonly choices?: readonly string[];
  readonly isInteger?: boolean;
  readonly isJsonText?: boolean;
}

/** The type of an attribute. See {@link t}. */
export type Type<S extends Stages = Stages> = { readonly stages?: S } & (
  | ScalarType
  | { readonly kind: "list" | "set" | "map"; readonly element: Type }
  | { readonly kind: "object"; readonly attributes: Attributes }
);

/** An attribute, as {@link required}, {@link optional}, {@link computed} and {@link optionalComputed} create it. */
export interface Attribute<S extends Stages = Stages> extends Common, Configurable<never>, Provided, Range {
  readonly stages?: S;
  readonly type: Type;
  readonly mode: "required" | "optional" | "computed" | "optionalComputed";
  readonly default?: unknown;
  readonly example?: unknown;
  readonly writeOnly?: boolean;
  readonly issuedOnce?: boolean;
}

export type Attributes = Readonly<Record<string, Attribute>>;

type At<A extends Attribute | undefined, Stage extends keyof Stages> = NonNullable<NonNullable<A>["stages"]>[Stage];
type Flatten<T> = { [K in keyof T]: T[K] } & {};
type ObjectAt<A extends Attributes, Stage extends keyof Stages> = Flatten<
  { -readonly [K in keyof A as [At<A[K], Stage>] extends [never] ? never : undefined extends At<A[K], Stage> ? never : K]: At<A[K], Stage> } & {
    -readonly [K in keyof A as undefined extends At<A[K], Stage> ? K : never]?: Exclude<At<A[K], Stage>, undefined>;
  }
>;

/** What a user writes: optional attributes may be left out, and computed ones cannot be set. */
export type Config<A extends Attributes> = ObjectAt<A, "config">;

/** A configuration with its defaults. Computed attributes are absent until their value is known. */
export type Planned<A extends Attributes> = ObjectAt<A, "planned">;

/** An object as pravo records it: every attribute except the write-only ones. */
export type State<A extends Attributes> = ObjectAt<A, "state">;

/** What `update` may return: a plan without its write-only attributes. A computed attribute that is left out keeps its recorded value. */
export type Updated<A extends Attributes> = { [K in keyof Planned<A> as K extends keyof State<A> ? K : never]: Planned<A>[K] };

type ListOf<S extends Stages> = Type<Stages<readonly S["config"][], S["planned"][], S["state"][]>>;
type MapOf<S extends Stages> = Type<Stages<Record<string, S["config"]>, Record<string, S["planned"]>, Record<string, S["state"]>>>;

const scalar = <T>(type: ScalarType): Type<Stages<T>> => type;

/** The types of attributes. */
export const t = {
  string: scalar<string>({ kind: "string" }),
  boolean: scalar<boolean>({ kind: "boolean" }),
  /** A number. One that JavaScript would round is refused. */
  number: scalar<number>({ kind: "number" }),
  /** A whole number up to `Number.MAX_SAFE_INTEGER`. */
  integer: scalar<number>({ kind: "number", isInteger: true }),
  /** A whole number of any size, such as a 64-bit ID. */
  bigint: scalar<bigint>({ kind: "bigint" }),
  /** A string with a JSON document. Its formatting, the order of its members and the spelling of its numbers are not changes. */
  jsonText: scalar<string>({ kind: "string", isJsonText: true }),
  /** One of these strings. Only the configuration is checked, so a service can add values without breaking a refresh. */
  enum: <const T extends string>(...values: T[]): Type<Stages<T>> => ({ kind: "string", choices: values }),
  list: <S extends Stages>(element: Type<S>): ListOf<S> => ({ kind: "list", element }),
  /** An array whose order does not matter, without duplicates. */
  set: <S extends Stages>(element: Type<S>): ListOf<S> => ({ kind: "set", element }),
  map: <S extends Stages>(element: Type<S>): MapOf<S> => ({ kind: "map", element }),
  object: <A extends Attributes>(attributes: A): Type<Stages<Config<A>, Planned<A>, State<A>>> => ({ kind: "object", attributes }),
};

interface Common {
  /** Shown by `pravo provider docs`, in Markdown. */
  readonly description?: string;
  /** Hides the value in output. */
  readonly sensitive?: boolean;
  /** Why the attribute should no longer be used. Setting it produces a warning. */
  readonly deprecated?: string;
  /**
   * The attribute identifies the real object. If the response to a create is lost, pravo looks for the object with `read`.
   * In the objects of a list, the attribute identifies the element, so that an edited element keeps its computed values.
   */
  readonly identity?: boolean;
}

interface Configurable<T> {
  /** Checks the configured value once it is known. */
  readonly validate?: Check<T>;
  /** Whether a change replaces the object. A function is called only with known values that differ. */
  readonly replace?: boolean | ((prior: T | null, planned: T | null) => boolean);
  /** Whether two values mean the same to the service. The record then keeps its spelling. It is called only with known values that differ. */
  readonly equivalent?: (one: T, other: T) => boolean;
}

interface Provided {
  /** An update keeps the recorded value instead of making it unknown. `identity` and `replace` imply this. */
  readonly keepPrior?: boolean;
  /** The provider may set the attribute to `null`. */
  readonly nullable?: boolean;
}

/** The inclusive limits of a configured number, or of each number in a collection. */
interface Range {
  readonly minimum?: number | bigint;
  readonly maximum?: number | bigint;
}

interface Example<T> {
  /** A value that `pravo provider docs` shows. */
  readonly example?: T;
}

interface IssuedOnce {
  /**
   * The service reveals this secret only when it issues it. If `read` or `update` returns the attribute missing, null or empty, the recorded
   * value is kept. An imported object has `null`. This implies `sensitive` and `keepPrior`.
   */
  readonly issuedOnce: true;
}

type Options<S extends Stages> = Common & Configurable<NoInfer<S>["planned"]> & Range & Example<NoInfer<S>["config"]>;
/** The value is passed to `create` and `update`, but never stored. */
type WriteOnly<S extends Stages> = Omit<Options<S>, "replace" | "identity" | "equivalent"> & { readonly writeOnly: true };
type Unset = null | undefined;

/** An attribute that the user must set. */
export function required<S extends Stages>(type: Type<S>, options: WriteOnly<S>): Attribute<Stages<S["config"], S["planned"], never>>;
export function required<S extends Stages>(type: Type<S>, options?: Options<S>): Attribute<S>;
export function required(type: Type, options: object = {}): Attribute {
  return { ...options, type, mode: "required" };
}

/** An attribute that the user may set. Otherwise it has its `default`, or is `null`. */
export function optional<S extends Stages>(
  type: Type<S>,
  options: Options<S> & { readonly default: NoInfer<S>["config"] },
): Attribute<Stages<S["config"] | Unset, S["planned"], S["state"]>>;
export function optional<S extends Stages>(type: Type<S>, options: WriteOnly<S>): Attribute<Stages<S["config"] | Unset, S["planned"] | null, never>>;
export function optional<S extends Stages>(
  type: Type<S>,
  options?: Options<S>,
): Attribute<Stages<S["config"] | Unset, S["planned"] | null, S["state"] | null>>;
export function optional(type: Type, options: object = {}): Attribute {
  return { ...options, type, mode: "optional" };
}

/** An attribute that only the provider sets. */
export function computed<S extends Stages>(
  type: Type<S>,
  options: Common & Provided & IssuedOnce,
): Attribute<Stages<never, S["state"] | Unset, S["state"] | Unset>>;
export function computed<S extends Stages>(
  type: Type<S>,
  options: Common & Provided & { readonly nullable: true },
): Attribute<Stages<never, S["state"] | Unset, S["state"] | null>>;
export function computed<S extends Stages>(type: Type<S>, options?: Common & Provided): Attribute<Stages<never, S["state"] | undefined, S["state"]>>;
export function computed(type: Type, options: Common & Provided & Partial<IssuedOnce> = {}): Attribute {
  const implied = options.issuedOnce ? { sensitive: true, keepPrior: true, nullable: true } : {};
  return { ...options, ...implied, type, mode: "computed" };
}

/** An attribute that the provider sets unless the user does. */
export function optionalComputed<S extends Stages>(
  type: Type<S>,
  options: Options<S> & Provided & { readonly nullable: true },
): Attribute<Stages<S["config"] | Unset, S["planned"] | Unset, S["state"] | null>>;
export function optionalComputed<S extends Stages>(
  type: Type<S>,
  options?: Options<S> & Provided,
): Attribute<Stages<S["config"] | Unset, S["planned"] | undefined, S["state"]>>;
export function optionalComputed(type: Type, options: object = {}): Attribute {
  return { ...options, type, mode: "optionalComputed" };
}

/** Whether the provider's code supplies the value if none is configured. */
export function isProvided(attribute: Attribute): boolean {
  return attribute.mode === "computed" || attribute.mode === "optionalComputed";
}

/** Whether the attribute's TypeScript type includes `null`. */
export function isNullable(attribute: Attribute): boolean {
  return attribute.mode === "optional" ? attribute.default === undefined : attribute.nullable === true;
}

/** The type of a value itself, or of the innermost elements of a collection. */
export function innermostType(type: Type): Type {
  return "element" in type ? innermostType(type.element) : type;
}

/** The attributes of the objects that a type is or directly contains. */
export function nestedAttributes(type: Type): Attributes | undefined {
  const inner = "element" in type ? type.element : type;
  return inner.kind === "object" ? inner.attributes : undefined;
}
