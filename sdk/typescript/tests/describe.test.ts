import assert from "node:assert/strict";
import { test } from "node:test";
import { describe } from "../package/src/describe.ts";
import type { AnyResource } from "../package/src/provider.ts";
import { type Attributes, computed, optional, required, t } from "../package/src/schema.ts";
import { part, type Value } from "../package/src/values.ts";

/** A part of the schema of a provider with one resource type, `acme_note`. */
function described(attributes: Attributes, members: Partial<AnyResource>, ...path: string[]): Value {
  const unused = () => assert.fail("only the schema is needed");
  const note: AnyResource = { attributes, create: unused, read: unused, update: unused, delete: unused, ...members };
  return path.reduce<Value>(part, describe({ resources: { acme_note: note } }, "1.0.0"));
}

test("relations are among the features of their type", () => {
  const relations = { inside: ["acme folder:{folder}"] };
  assert.deepEqual(described({ folder: required(t.string) }, { relations }, "features", "acme_note"), { relations });
});

test("confirmed creates and time limits are features of their type", () => {
  const members = { confirmsCreate: true, userTimeouts: true };
  assert.equal(described({}, {}, "features", "acme_note"), null);
  assert.deepEqual(described({}, members, "features", "acme_note"), { confirms_create: true, user_timeouts: true });

  const timeouts = described({}, members, "resources", "acme_note", "block", "blocks", "timeouts");
  assert.equal(part(timeouts, "nesting"), "single");
  assert.deepEqual(Object.keys(part(part(timeouts, "block"), "attributes") ?? {}), ["create", "update", "delete"]);
});

test("the documentation has choices, ranges, examples and the form of the import ID", () => {
  const attributes = {
    name: required(t.string, { replace: true, example: "web" }),
    plain: optional(t.string),
    ratio: optional(t.number, { minimum: -1.25e-7, maximum: 0.5 }),
    quota: optional(t.bigint, { maximum: 2n ** 64n, example: 2n ** 63n }),
    rules: optional(t.list(t.object({ ports: required(t.set(t.integer), { minimum: 0 }), protocols: optional(t.list(t.enum("tcp", "udp"))) }))),
    login: optional(t.object({ kind: optional(t.enum("key"), { default: "key" }) }), { sensitive: true }),
  };
  assert.deepEqual(described(attributes, { importId: "{index}/{name}", import: () => ({}) }, "features", "docs.resource.acme_note"), {
    import_id: "{index}/{name}",
    attributes: {
      name: { forces_replacement: true, example: '"web"' },
      ratio: { minimum: "-0.000000125", maximum: "0.5" },
      quota: { maximum: "18446744073709551616", example: "9223372036854775808" },
      "rules.ports": { minimum: "0" },
      "rules.protocols": { choices: ['"tcp"', '"udp"'] },
      "login.kind": { choices: ['"key"'] },
    },
  });
});

test("a secret that is issued once is sensitive", () => {
  const attributes = { secret: computed(t.string, { issuedOnce: true }) };
  assert.equal(described(attributes, {}, "resources", "acme_note", "block", "attributes", "secret", "sensitive"), true);
});

test("an option that cannot work is refused", () => {
  const named = t.object({ name: required(t.string, { identity: true }) });
  for (const [bad, message] of [
    [optional(t.string, { minimum: 1 }), /bad: minimum and maximum work only on numbers/],
    [optional(t.number, { minimum: 2, maximum: 1n }), /minimum is greater than maximum/],
    [optional(t.number, { maximum: Number.POSITIVE_INFINITY }), /finite numbers/],
    [optional(t.integer, { example: "1" as never }), /the example of acme_note.bad must be a number/],
    [{ ...required(t.string), issuedOnce: true }, /issuedOnce works only on a computed attribute/],
    [optional(t.map(named)), /identity works only on top-level attributes, and on those of the objects in a list/],
    [optional(t.list(t.object({ inner: required(named) }))), /identity works only/],
  ] as const) {
    assert.throws(() => described({ bad }, {}), message);
  }
  assert.deepEqual(described({ members: optional(t.list(named)) }, {}, "resources", "acme_note", "identity"), []);
  assert.throws(() => described({ timeouts: optional(t.string) }, { userTimeouts: true }), /no attribute can have that name/);
  assert.throws(() => described({}, { importId: "{id}" }), /so implement import/);
});
