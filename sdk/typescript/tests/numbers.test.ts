import assert from "node:assert/strict";
import { test } from "node:test";
import { defineProvider, http, optional, type Resource, type State, t } from "@pravo/sdk";
import { Lab } from "@pravo/sdk/testing";
import { failure } from "./failure.ts";

const attributes = {
  ratio: optional(t.number, { minimum: 0, maximum: 1.5 }),
  ports: optional(t.map(t.list(t.integer)), { minimum: 1, maximum: 65535 }),
  quota: optional(t.bigint, { maximum: 2n ** 64n }),
};

function lab(body = "") {
  const alert: Resource<typeof attributes> = {
    attributes,
    create: async (planned) => (await http.post("https://api.test/alerts", { json: planned })).json<State<typeof attributes>>(),
    read: (recorded) => recorded,
    update: (_, planned) => planned,
    delete() {},
  };
  return new Lab(defineProvider({ resources: { alert } }), { server: () => ({ body }) });
}

test("fractions and large integers survive the service's spelling", async () => {
  const config = { ratio: 1.5, ports: { web: [1, 65535] }, quota: 2n ** 64n };
  const answering = lab('{"ratio": 1.50, "ports": {"web": [1.0, 6.5535e4]}, "quota": 18446744073709551616}');
  assert.deepEqual(await answering.create("alert", config), config);
  assert.deepEqual(answering.requests[0]?.json(), config);
  assert.equal((await lab('{"ratio": 0.10000000000000001, "ports": null, "quota": null}').create("alert", { ratio: 0.1 })).ratio, 0.1);
});

test("a range applies to a number, and to each number in a collection", async () => {
  const { message } = await failure(lab().plan("alert", null, { ratio: -0.1, ports: { web: [80, 65536] }, quota: 2n ** 64n + 1n }));
  assert.deepEqual(message.split("\n"), [
    "Invalid value for ratio: It must be at least 0.",
    'Invalid value for ports["web"][1]: It must be at most 65535.',
    "Invalid value for quota: It must be at most 18446744073709551616.",
  ]);
});
