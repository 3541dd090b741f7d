import assert from "node:assert/strict";
import { test } from "node:test";
import { computed, defineProvider, optional, type Resource, required, type State, t } from "@pravo/sdk";
import { Lab } from "@pravo/sdk/testing";

const secret = computed(t.string, { issuedOnce: true });
const attributes = {
  note: required(t.string),
  rotation: optional(t.integer),
  secret,
  members: optional(t.list(t.object({ name: required(t.string), secret }))),
  keys: computed(t.list(t.object({ id: computed(t.string, { identity: true }), label: computed(t.string), secret }))),
};

type Token = Resource<typeof attributes>;

const recorded: State<typeof attributes> = {
  note: "one",
  rotation: null,
  secret: "top",
  members: [
    { name: "ann", secret: "ann's" },
    { name: "bob", secret: "bob's" },
  ],
  keys: [{ id: "k1", label: "first", secret: "k1's" }],
};
const config = { note: "one", members: [{ name: "ann" }, { name: "bob" }] };

/** The ways in which a service hides a secret. */
const hidden = [{}, { secret: null }, { secret: "" }];

/** The recorded object as the service shows it later. */
function shown(hiding: object): State<typeof attributes> {
  const members = [
    { name: "ann", ...hiding },
    { name: "bob", ...hiding },
  ];
  return { note: "one", rotation: null, ...hiding, members, keys: [{ id: "k1", label: "first", ...hiding }] };
}

function lab(overrides: Partial<Token> = {}) {
  const token: Token = { attributes, create: () => recorded, read: (found) => found, update: (_, planned) => planned, delete() {}, ...overrides };
  return new Lab(defineProvider({ resources: { token } }));
}

test("an issued secret survives a read and an update that hide it", async () => {
  for (const hiding of hidden) {
    const hidingLab = lab({ read: () => shown(hiding), update: () => ({ ...shown(hiding), note: "two" }) });
    assert.deepEqual(await hidingLab.read("token", recorded), recorded);
    assert.equal((await hidingLab.plan("token", recorded, { ...config, note: "two" })).planned.secret, "top");
    assert.deepEqual(await hidingLab.update("token", recorded, { ...config, note: "two" }), { ...recorded, note: "two" });
  }
});

test("an issued secret follows its element when the service changes a list", async () => {
  const members = [{ name: "eve" }, { name: "ann" }];
  const keys = [
    { id: "k2", label: "first" },
    { id: "k1", label: "renamed" },
  ];
  const found = await lab({ read: () => ({ ...shown({}), members, keys }) }).read("token", recorded);
  assert.deepEqual(
    found?.members?.map(({ secret }) => secret),
    [null, "ann's"],
  );
  assert.deepEqual(
    found?.keys.map(({ secret }) => secret),
    [null, "k1's"],
  );
});

test("an issued secret is null after an import, and stays null", async () => {
  for (const hiding of hidden) {
    const importing = lab({ import: () => ({}), read: () => shown(hiding) });
    const imported = (await importing.import("token", "t1")) ?? assert.fail("nothing was imported");
    assert.deepEqual(imported, shown({ secret: null }));
    assert.equal((await importing.plan("token", imported, config)).action, "none");
    assert.equal((await importing.plan("token", imported, { ...config, note: "two" })).planned.secret, null);
    assert.deepEqual(await importing.update("token", imported, { ...config, note: "two" }), { ...imported, note: "two" });
  }
});

test("a new object or element has to get its secret", async () => {
  await assert.rejects(lab({ create: () => shown({}) }).create("token", config), /secret is missing/);
  await assert.rejects(lab().update("token", recorded, { ...config, members: [{ name: "eve" }] }), /members\[0\]\.secret is missing/);
});

test("a create keeps the secrets that it has passed to partial", async () => {
  const create: Token["create"] = (_, { partial }) => {
    partial(recorded);
    return shown({ secret: "" });
  };
  assert.deepEqual(await lab({ create }).create("token", config), recorded);
});

test("plan can have a secret issued again, even after an import", async () => {
  const rotating = lab({
    plan: (prior, planned) => (prior?.rotation === planned.rotation ? planned : { ...planned, secret: undefined }),
    update: (_, planned) => (planned.secret === undefined ? { ...planned, secret: "renewed" } : planned),
  });
  for (const secret of ["top", null]) {
    assert.equal((await rotating.update("token", { ...recorded, secret }, { ...config, note: "two" })).secret, secret);
    assert.equal((await rotating.update("token", { ...recorded, secret }, { ...config, rotation: 2 })).secret, "renewed");
  }
});
