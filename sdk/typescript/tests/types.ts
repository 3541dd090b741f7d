// What the compiler infers and refuses. This file is only type-checked.

import {
  type Config,
  computed,
  type DataSource,
  defineProvider,
  optional,
  optionalComputed,
  type Planned,
  required,
  type State,
  t,
} from "@pravo/sdk";

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

const attributes = {
  name: required(t.string),
  note: optional(t.string),
  kind: optional(t.enum("a", "b"), { default: "a" }),
  zone: optionalComputed(t.string),
  secret: required(t.string, { writeOnly: true }),
  id: computed(t.bigint),
  ip: computed(t.string, { nullable: true }),
  rules: required(t.list(t.object({ port: required(t.integer), id: computed(t.string) }))),
};

type A = typeof attributes;
type Common = { name: string; note: string | null; kind: "a" | "b" };
type Flat<T> = { [K in keyof T]: T[K] };

true satisfies Same<
  Config<A>,
  { name: string; note?: string | null; kind?: "a" | "b" | null; zone?: string | null; secret: string; rules: readonly { port: number }[] }
>;
true satisfies Same<
  Planned<A>,
  Flat<Common & { zone?: string; secret: string; id?: bigint; ip?: string | null; rules: { port: number; id?: string }[] }>
>;
true satisfies Same<State<A>, Flat<Common & { zone: string; id: bigint; ip: string | null; rules: { port: number; id: string }[] }>>;

// @ts-expect-error: the default has another type
optional(t.enum("a", "b"), { default: "c" });
// @ts-expect-error: a required attribute has no default
required(t.string, { default: "x" });
// @ts-expect-error: a write-only value is not stored, so it cannot be compared
optional(t.string, { writeOnly: true, replace: true });
// @ts-expect-error: the user cannot change a computed attribute
computed(t.string, { replace: true });
// @ts-expect-error: the option is misspelt
computed(t.string, { sensitive: true, issuedonce: true });
// @ts-expect-error: the user sets this attribute, so the service cannot issue it
optional(t.string, { issuedOnce: true });
// @ts-expect-error: the example has another type
required(t.integer, { example: "80" });

const issued = { secret: computed(t.string, { issuedOnce: true }) };
true satisfies Same<State<typeof issued>, { secret?: string | null }>;

declare const source: DataSource<A, { token: string }>;
defineProvider({ configure: () => ({ token: "t" }), dataSources: { source } });
// @ts-expect-error: the data source needs another configuration
defineProvider({ configure: () => ({ url: "u" }), dataSources: { source } });
// @ts-expect-error: nothing configures the data source
defineProvider({ dataSources: { source } });
