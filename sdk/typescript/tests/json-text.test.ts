import assert from "node:assert/strict";
import { test } from "node:test";
import { type DataSource, defineProvider, optional, type Resource, required, t } from "@pravo/sdk";
import { Lab } from "@pravo/sdk/testing";
import { failure } from "./failure.ts";

const attributes = {
  document: required(t.jsonText, { replace: true }),
  layers: optional(t.list(t.jsonText)),
  rules: optional(t.set(t.object({ filter: required(t.jsonText) }))),
  panels: optional(t.list(t.object({ title: required(t.string), query: required(t.jsonText) }))),
};

const unset = { layers: null, rules: null, panels: null };

function lab(answer = "{}") {
  const respell = <T extends object>(object: T) => ({ ...object, document: answer });
  const policy: Resource<typeof attributes> = { attributes, create: respell, read: respell, update: (_, planned) => planned, delete() {} };
  const checked = { document: required(t.jsonText) };
  const check: DataSource<typeof checked> = { attributes: checked, read: respell };
  return new Lab(defineProvider({ resources: { policy }, dataSources: { check } }));
}

async function action(recorded: string, configured: string): Promise<string> {
  return (await lab().plan("policy", { ...unset, document: recorded }, { document: configured })).action;
}

test("formatting, the order of members and the spelling of numbers are no change", async () => {
  for (const [recorded, configured] of [
    ['{"a":1,"b":[{"c":null,"d":true}]}', ' {\n  "b": [ { "d": true, "c": null } ],\n  "a": 1\n}\n'],
    ["[1.50, 100, 0, 0.001]", "[1.5, 1E+2, -0.0, 1e-3]"],
    ["12345678901234567890123", "1.2345678901234567890123e22"],
    ['"é/\\""', '"\\u00e9\\/\\u0022"'],
  ] as const) {
    assert.equal(await action(recorded, configured), "none", configured);
  }
});

test("JSON text with another meaning is a change", async () => {
  for (const [recorded, configured] of [
    ["9007199254740992", "9007199254740993"],
    ["0.1", "0.10000000000000000001"],
    ["1e400", "1e401"],
    ["[1,2]", "[2,1]"],
    ["1", '"n1e0"'],
    ['"1.50"', '"1.5"'],
    ['{"a":null}', "{}"],
    ['{"__proto__":1}', '{"__proto__":2}'],
    ["not JSON", "{}"],
  ] as const) {
    assert.equal(await action(recorded, configured), "replace", configured);
  }
});

test("the record keeps the user's spelling until the service changes the meaning", async () => {
  const document = '{ "b": 1.50, "a": 2 }';
  const normalising = lab('{"a":2,"b":1.5}');
  const created = await normalising.create("policy", { document });
  assert.equal(created.document, document);
  assert.equal((await normalising.read("policy", created))?.document, document);
  assert.equal((await normalising.readData("check", { document })).document, document);
  assert.equal((await lab('{"a":3}').read("policy", created))?.document, '{"a":3}');
});

test("JSON text works in collections and nested objects", async () => {
  const recorded = { document: "1", layers: ["[1]", "[2]"], rules: [{ filter: "[1]" }, { filter: "[2]" }], panels: [{ title: "a", query: "[1]" }] };
  const config = {
    document: "1",
    layers: ["[ 1 ]", "[2]"],
    rules: [{ filter: "[ 2 ]" }, { filter: "[1]" }],
    panels: [{ title: "a", query: "[ 1 ]" }],
  };
  assert.equal((await lab().plan("policy", recorded, config)).action, "none");

  const { planned } = await lab().plan("policy", recorded, { ...config, layers: ["[ 1 ]", "[3]"], panels: [{ title: "b", query: "[ 1 ]" }] });
  assert.deepEqual(planned, { ...recorded, layers: ["[ 1 ]", "[3]"], panels: [{ title: "b", query: "[1]" }] });
});

test("invalid JSON is refused without being quoted", async () => {
  const { message } = await failure(lab().create("policy", { document: '{"password": hush}', layers: ["1", ""] }));
  assert.equal(message, "Invalid value for document: It must be valid JSON.\nInvalid value for layers[1]: It must be valid JSON.");
});
