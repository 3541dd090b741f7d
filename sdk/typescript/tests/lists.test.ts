// Which recorded element an edited element of a list continues. planning.json has the examples that the Rust SDK shares.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Attributes, computed, optional, required, t } from "@pravo/sdk";
import { planObject } from "../package/src/plan.ts";
import { conform, part, UNKNOWN, type Value } from "../package/src/values.ts";

const role = t.enum("admin", "reader");

/** The planned IDs of the elements, with "new" for an unknown one. The recorded elements have the IDs "0", "1" and so on. */
function plannedIds(attributes: Attributes, recorded: object[], configured: object[]): unknown[] {
  const type = t.object({ elements: required(t.list(t.object({ id: computed(t.string, { keepPrior: true }), ...attributes }))) });
  const prior = conform(type, { elements: recorded.map((element, index) => ({ ...element, id: String(index) })) }, "host");
  const planned = planObject(type, prior, conform(type, { elements: configured }, "host"));
  return (part(planned, "elements") as Value[]).map((element) => (part(element, "id") === UNKNOWN ? "new" : part(element, "id")));
}

test("an enum does not name an element", () => {
  const leaves = { name: "leaves", role: "admin" };
  const joins = { name: "joins", role: "admin" };
  for (const attributes of [
    { name: required(t.string), role: required(role) },
    { name: optional(t.string), role: required(role) },
    { name: optional(t.string), role: optional(role) },
  ]) {
    assert.deepEqual(plannedIds(attributes, [leaves], [joins]), ["new"]);
    assert.deepEqual(plannedIds(attributes, [leaves], [joins, leaves]), ["new", "0"]);
  }
  const scoped = { name: required(t.string), roles: required(t.set(role)) };
  assert.deepEqual(plannedIds(scoped, [{ name: "leaves", roles: ["admin"] }], [{ name: "joins", roles: ["admin"] }]), ["new"]);
});

test("a required flag does not name an element", () => {
  const attributes = { name: optional(t.string), open: required(t.boolean) };
  assert.deepEqual(plannedIds(attributes, [{ name: "a", open: true }], [{ name: "b", open: true }]), ["new"]);
});

test("an enum tells elements with the same name apart", () => {
  const attributes = { port: required(t.integer), protocol: required(t.enum("tcp", "udp")), note: optional(t.string) };
  const recorded = [
    { port: 53, protocol: "tcp" },
    { port: 53, protocol: "udp" },
  ];
  assert.deepEqual(plannedIds(attributes, recorded, [{ port: 53, protocol: "udp", note: "edited" }]), ["1"]);
});

test("an identity alone matches elements", () => {
  const attributes = { name: required(t.string, { identity: true }), team: required(t.string) };
  const recorded = [
    { name: "ann", team: "red" },
    { name: "bob", team: "blue" },
  ];
  const configured = [
    { name: "eve", team: "red" },
    { name: "bob", team: "green" },
    { name: UNKNOWN, team: "red" },
  ];
  assert.deepEqual(plannedIds(attributes, recorded, configured), ["new", "1", "new"]);
});

test("an enum can be an identity", () => {
  const attributes = { role: required(role, { identity: true }), name: required(t.string) };
  assert.deepEqual(plannedIds(attributes, [{ role: "admin", name: "ann" }], [{ role: "admin", name: "bob" }]), ["0"]);
});

test("a computed identity leaves the matching of a plan to the configured attributes", () => {
  const attributes = { id: computed(t.string, { identity: true }), name: required(t.string) };
  assert.deepEqual(plannedIds(attributes, [{ name: "ann" }, { name: "bob" }], [{ name: "bob" }, { name: "eve" }]), ["1", "new"]);
});
