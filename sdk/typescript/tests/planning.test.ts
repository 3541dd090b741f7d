// sdk/tests/sdk/examples.rs runs the same table through the Rust SDK. In it, "?" is an unknown value.

import assert from "node:assert/strict";
import { test } from "node:test";
import { computed, defineProvider, optional, type Resource, required, t } from "@pravo/sdk";
import { Lab } from "@pravo/sdk/testing";
import { planObject, replacements } from "../package/src/plan.ts";
import { conform, UNKNOWN } from "../package/src/values.ts";
import examples from "./planning.json" with { type: "json" };

const kept = computed(t.string, { keepPrior: true });
const host = optional(t.string, { replace: true, equivalent: (one, other) => one.toLowerCase() === other.toLowerCase() });
const member = t.object({ name: required(t.string), role: optional(t.string, { default: "reader" }), key: kept });
const disk = optional(t.object({ size: required(t.integer), serial: computed(t.string) }), { replace: true });
const type = t.object({
  host,
  note: optional(t.string),
  password: optional(t.string, { writeOnly: true }),
  disk,
  members: optional(t.list(member)),
  seats: optional(t.map(member)),
  rules: optional(t.list(t.object({ port: optional(t.integer), open: optional(t.boolean), id: kept }))),
  volumes: optional(t.list(t.object({ name: required(t.string), disk }))),
});

function value(json: unknown) {
  const raw: unknown = JSON.parse(JSON.stringify(json), (_, inner) => (inner === "?" ? UNKNOWN : inner));
  return conform(type, raw, "host");
}

for (const example of examples) {
  test(example.name, () => {
    const [prior, config] = [value(example.prior), value(example.config)];
    const planned = planObject(type, prior, config);
    assert.deepEqual(planned, value(example.planned));
    assert.equal(prior !== null && replacements(type, prior, config, planned).length > 0, example.replaces);
  });
}

const attributes = { host, size: required(t.integer), members: optional(t.list(member)), url: kept };
type Site = Resource<typeof attributes>;
const recorded = { host: "A", size: 2, members: null, url: "u" };

function lab(plan?: Site["plan"]) {
  const normal = () => ({ ...recorded, host: "a" });
  const site: Site = { attributes, plan, create: normal, read: normal, update: normal, delete() {} };
  return new Lab(defineProvider({ resources: { site } }));
}

test("a result keeps the spelling of an equivalent value", async () => {
  assert.deepEqual(await lab().create("site", { host: "A", size: 2 }), recorded);
  assert.deepEqual(await lab().read("site", recorded), recorded);
  assert.equal((await lab().read("site", { ...recorded, host: "B" }))?.host, "a");
});

test("plan sets computed values, or makes them unknown", async () => {
  const knowing = lab((_, planned) => ({ ...planned, url: `/${planned.size}` }));
  const { planned } = await knowing.plan("site", null, { size: 1, members: [{ name: "a" }] });
  assert.deepEqual([planned.url, planned.members], ["/1", [{ name: "a", role: "reader" }]]);
  const forgetting = await lab((_, { url: _url, ...rest }) => rest).plan("site", recorded, { host: "A", size: 2 });
  assert.deepEqual([forgetting.action, forgetting.planned.url], ["update", undefined]);
  await assert.rejects(lab((_, planned) => ({ ...planned, size: 9 })).plan("site", null, { size: 1 }), /plan has changed size/);
  await assert.rejects(lab((_, planned) => ({ ...planned, members: [] })).plan("site", null, { size: 1 }), /plan has changed members/);
});

test("plan replaces an object only for an attribute that changes", async () => {
  const replacing = lab((_, planned, { replace }) => {
    replace("size");
    return planned;
  });
  assert.equal((await replacing.plan("site", recorded, { host: "a", size: 2 })).action, "none");
  assert.deepEqual((await replacing.plan("site", recorded, { host: "a", size: 1 })).replace, ["size"]);
});
