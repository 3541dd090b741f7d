// An update starts from the record, and loses nothing that the provider does not mention.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  computed,
  defineProvider,
  optional,
  optionalComputed,
  type Planned,
  ProviderError,
  type Resource,
  required,
  type State,
  t,
} from "@pravo/sdk";
import { Lab } from "@pravo/sdk/testing";
import { failure } from "./failure.ts";

const member = t.object({ name: required(t.string), note: optional(t.string), key: computed(t.string) });

const attributes = {
  note: required(t.string),
  template: optional(t.string, { default: "standard", replace: true }),
  size: optionalComputed(t.integer),
  disk: optional(t.object({ kind: optional(t.string, { default: "ssd" }), serial: computed(t.string) })),
  members: optional(t.list(member)),
  seats: optional(t.map(member)),
  id: computed(t.string, { identity: true }),
  url: computed(t.string, { keepPrior: true }),
  token: computed(t.string, { sensitive: true }),
  address: computed(t.string, { nullable: true }),
};

type Team = Resource<typeof attributes>;

const ann = { name: "ann", note: null, key: "ann's" };
const bob = { name: "bob", note: null, key: "bob's" };
const recorded: State<typeof attributes> = {
  note: "one",
  template: "standard",
  size: 100,
  disk: { kind: "ssd", serial: "s1" },
  members: [ann, bob],
  seats: { left: ann },
  id: "t1",
  url: "/t1",
  token: "issued",
  address: "10.0.0.1",
};
const config = { note: "two", disk: {}, members: [{ name: "ann" }, { name: "bob" }], seats: { left: { name: "ann" } } };

function lab(overrides: Partial<Team> = {}) {
  const team: Team = { attributes, create: () => recorded, read: (found) => found, update: (_, planned) => planned, delete() {}, ...overrides };
  return new Lab(defineProvider({ resources: { team } }));
}

/** What `update` receives for a configuration. */
async function received(changed: object, overrides: Partial<Team> = {}): Promise<Planned<typeof attributes>> {
  let seen: Planned<typeof attributes> | undefined;
  const update: Team["update"] = (_, planned) => {
    seen = planned;
    throw new ProviderError("Seen");
  };
  await failure(lab({ ...overrides, update }).update("team", recorded, { ...config, ...changed }));
  return seen ?? assert.fail("update was not called");
}

const withoutUrl: Team["plan"] = (_, { url: _url, ...planned }) => planned;

test("an update receives the recorded computed values at every depth", async () => {
  assert.equal((await lab().plan("team", recorded, config)).planned.size, undefined);
  assert.deepEqual(await received({}), { ...recorded, note: "two" });
  assert.deepEqual(await lab().update("team", recorded, config), { ...recorded, note: "two" });
});

test("a moved or edited element keeps its values, and a new element inherits nothing", async () => {
  const { members, seats } = await received({ members: [{ name: "eve" }, { name: "ann", note: "edited" }], seats: { right: { name: "ann" } } });
  assert.deepEqual(members, [
    { name: "eve", note: null },
    { ...ann, note: "edited" },
  ]);
  assert.deepEqual(seats, { right: { name: "ann", note: null } });
});

test("an update has to compute the values of a new element", async () => {
  const error = await failure(lab().update("team", recorded, { ...config, members: [{ name: "eve" }] }));
  assert.match(error.message, /members\[0\]\.key is missing/);
  assert.deepEqual(error.recorded?.members, [ann, bob]);
});

test("a kept value that plan has left out does not arrive", async () => {
  const planned = await received({}, { plan: withoutUrl });
  assert.deepEqual([planned.url, planned.token], [undefined, "issued"]);
  assert.equal((await lab({ plan: withoutUrl }).update("team", recorded, config)).url, "/t1");
});

test("what the result of an update leaves out keeps its recorded value", async () => {
  const update: Team["update"] = (_, { note, template }) => ({
    note,
    template,
    disk: { kind: "ssd" },
    members: [
      { name: "bob", note: null },
      { name: "ann", note: null, key: "renewed" },
    ],
    seats: { left: { name: "ann", note: null } },
    address: null,
  });
  const updated = await lab({ update }).update("team", recorded, { ...config, members: [{ name: "bob" }, { name: "ann" }] });
  assert.deepEqual(updated, { ...recorded, note: "two", members: [bob, { ...ann, key: "renewed" }], address: null });
});

test("what partial leaves out keeps its recorded value if the update fails", async () => {
  const update: Team["update"] = (_, __, { partial }) => {
    partial({ token: "rotated" });
    partial({
      token: undefined,
      members: [
        { name: "eve", note: null, key: "eve's" },
        { name: "bob", note: null },
      ],
    });
    throw new ProviderError("No room");
  };
  const error = await failure(lab({ update }).update("team", recorded, config));
  assert.deepEqual(error.recorded, { ...recorded, token: "rotated", members: [{ name: "eve", note: null, key: "eve's" }, bob] });
});

test("a result that leaves out a value keeps the one that partial has saved", async () => {
  const update: Team["update"] = (_, { token: _token, ...planned }, { partial }) => {
    partial({ token: "rotated" });
    return planned;
  };
  assert.equal((await lab({ update }).update("team", recorded, config)).token, "rotated");
});

test("a stand-in never passes for a computed identity", async () => {
  const failing = (...ids: unknown[]) => {
    const create: Team["create"] = (planned, { partial }) => {
      partial(planned);
      for (const id of ids) partial({ id: id as string });
      throw new ProviderError("No ID yet");
    };
    return failure(lab({ create, confirmsCreate: true }).create("team", { note: "one" }));
  };
  assert.equal((await failing()).recorded, undefined);
  for (const standIn of ["", undefined, null]) {
    assert.equal((await failing(standIn)).recorded, undefined);
    assert.equal((await failing("t7", standIn)).recorded?.id, "t7");
  }
});

test("an imported object has its defaults before it is read", async () => {
  const importing = lab({ import: (id) => ({ id, disk: { serial: "s1" } as never }), read: (found) => ({ ...found, note: "one" }) });
  const imported = (await importing.import("team", "t1")) ?? assert.fail("nothing was imported");
  assert.deepEqual([imported.template, imported.disk], ["standard", { kind: "ssd", serial: "s1" }]);
  assert.equal((await importing.plan("team", imported, { note: "one", disk: {} })).action, "none");
});

test("a type that confirms its create is recorded although the user chose its identity", async () => {
  const named = { name: required(t.string, { identity: true, replace: true }) };
  const recordedAfter = async (confirmsCreate: boolean, callsPartial: boolean) => {
    const create: Resource<typeof named>["create"] = (planned, { partial }) => {
      if (callsPartial) partial(planned);
      throw new ProviderError("The settings are invalid");
    };
    const index: Resource<typeof named> = { attributes: named, confirmsCreate, create, read: () => null, delete() {} };
    return (await failure(new Lab(defineProvider({ resources: { index } })).create("index", { name: "books" }))).recorded;
  };
  assert.deepEqual(await recordedAfter(true, true), { name: "books" });
  assert.equal(await recordedAfter(true, false), undefined);
  assert.equal(await recordedAfter(false, true), undefined);
});

test("a confirmed create is not recorded while a part of its identity is missing", async () => {
  const scoped = { folder: required(t.string, { identity: true, replace: true }), id: computed(t.string, { identity: true }) };
  const create: Resource<typeof scoped>["create"] = (planned, { partial }) => {
    partial({ ...planned, id: "" });
    throw new ProviderError("No ID yet");
  };
  const job: Resource<typeof scoped> = { attributes: scoped, confirmsCreate: true, create, read: () => null, delete() {} };
  assert.equal((await failure(new Lab(defineProvider({ resources: { job } })).create("job", { folder: "nightly" }))).recorded, undefined);
});
