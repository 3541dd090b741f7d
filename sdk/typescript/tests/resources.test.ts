import assert from "node:assert/strict";
import { test } from "node:test";
import {
  computed,
  defineProvider,
  http,
  optional,
  optionalComputed,
  ProviderError,
  pathSegment,
  type Resource,
  required,
  t,
  waitFor,
} from "@pravo/sdk";
import { Lab, type LabOptions } from "@pravo/sdk/testing";
import { failure } from "./failure.ts";

const rule = t.object({
  port: required(t.integer, { replace: true, validate: (port) => (port > 0 ? undefined : "It must be positive.") }),
  protocol: optional(t.enum("tcp", "udp"), { default: "tcp" }),
});

const attributes = {
  name: required(t.string, { replace: true }),
  size: optional(t.number, { default: 1, replace: (prior, planned) => (planned ?? 0) < (prior ?? 0) }),
  zone: optionalComputed(t.string, { replace: true }),
  note: optional(t.string),
  labels: optional(t.set(t.string)),
  rules: optional(t.list(rule)),
  password: optional(t.string, { writeOnly: true }),
  id: computed(t.string, { keepPrior: true }),
  revision: computed(t.bigint),
};

type Disk = Resource<typeof attributes>;

const disk: Disk = {
  attributes,
  create: (planned) => ({ zone: "a", ...planned, id: "d1", revision: 1n }),
  read: (recorded) => recorded,
  update: (prior, planned) => ({ ...prior, ...planned, revision: prior.revision + 1n }),
  delete: async ({ id }) => void (await http.delete(`https://api.test/disks/${pathSegment(id)}`)),
  import: (name) => ({ name }),
};

const recorded = { name: "n", size: 1, zone: "a", note: "kept", labels: null, rules: null, id: "d1", revision: 1n };

function lab(overrides: Partial<Disk> = {}, options: LabOptions<Record<never, never>> = { server: () => ({}) }) {
  return new Lab(defineProvider({ resources: { disk: { ...disk, ...overrides } } }), options);
}

test("a create gets defaults and write-only values, and stores only the former", async () => {
  let seen: unknown;
  const create: Disk["create"] = (planned, context) => {
    seen = planned;
    return disk.create(planned, context);
  };
  const created = await lab({ create }).create("disk", { name: "n", password: "p", rules: [{ port: 22 }] });
  const configured = { name: "n", size: 1, note: null, labels: null, rules: [{ port: 22, protocol: "tcp" }] };
  assert.deepEqual(seen, { ...configured, password: "p" });
  assert.deepEqual(created, { ...configured, zone: "a", id: "d1", revision: 1n });
});

test("only the marked changes replace an object", async () => {
  const config = { name: "n", size: 5, labels: ["a", "b"], rules: [{ port: 22 }] };
  const prior = await lab().create("disk", config);
  const cases: [object, string, ...string[]][] = [
    [{ labels: ["b", "a", "b"], password: "new" }, "none"],
    [{ zone: "a" }, "none"],
    [{ note: "x" }, "update"],
    [{ size: 6 }, "update"],
    [{ rules: [{ port: 22, protocol: "udp" }] }, "update"],
    [{ size: undefined }, "replace", "size"],
    [{ name: "m", zone: "b" }, "replace", "name", "zone"],
    [{ rules: [{ port: 23 }] }, "replace", "rules"],
    [{ rules: [] }, "replace", "rules"],
  ];
  for (const [change, ...expected] of cases) {
    const { action, replace } = await lab().plan("disk", prior, { ...config, ...change });
    assert.deepEqual([action, ...replace], expected, JSON.stringify(change));
  }
});

test("an update keeps the marked computed values, and leaves the others unknown", async () => {
  const { planned } = await lab().plan("disk", recorded, { name: "n" });
  assert.deepEqual([planned.id, planned.zone, planned.revision], ["d1", "a", undefined]);
});

test("only null from read means that the object is gone", async () => {
  assert.equal(await lab({ read: () => null }).read("disk", recorded), null);
  const { note: _, ...withoutNote } = recorded;
  const mistakes: [unknown, RegExp][] = [
    [undefined, /read must return an object/],
    [false, /read must return an object/],
    [withoutNote, /note is missing/],
    [{ ...recorded, name: undefined }, /name is missing/],
    [{ ...recorded, size: "1" }, /size must be a number/],
    [{ ...recorded, size: 2 ** 53 }, /without rounding/],
    [{ ...recorded, revision: 2 ** 53 }, /exact whole number/],
    [{ ...recorded, note: "\ud800" }, /valid Unicode/],
    [{ ...recorded, labels: new Set(["a"]) }, /must be an array/],
  ];
  for (const [result, message] of mistakes) {
    await assert.rejects(lab({ read: () => result as never }).read("disk", recorded), message);
  }
  await assert.rejects(lab({ read: () => Promise.reject(null) }).read("disk", recorded), /not an Error/);
});

test("a create that fails half way keeps its object", async () => {
  const create: Disk["create"] = (_, { partial }) => {
    partial({ id: "d7" });
    return waitFor("the disk", { timeoutMs: 60_000 }, () => ({ pending: "formatting" }));
  };
  const slow = lab({ create });
  const { message, recorded } = await failure(slow.create("disk", { name: "n" }));
  assert.equal(message, "Timed out after 60s waiting for the disk: The last state was: formatting");
  assert.deepEqual([recorded?.id, recorded?.name, slow.progress], ["d7", "n", ["waiting for the disk: formatting"]]);
  slow.interrupted = true;
  await assert.rejects(slow.create("disk", { name: "n" }), /Interrupted while waiting for the disk/);
});

test("a failed create is recorded only if its identity shows that the object is new", async () => {
  const identified = (names: string[], id: string, fails = true) => {
    const attributes = {
      name: required(t.string, { replace: true, identity: names.includes("name") }),
      id: computed(t.string, { identity: names.includes("id") }),
    };
    const create: Resource<typeof attributes>["create"] = ({ name }, { partial }) => {
      partial({ id });
      return fails ? Promise.reject(new ProviderError("No room")) : { name, id };
    };
    const resources = { disk: { attributes, create, read: () => null, delete() {} } };
    return new Lab(defineProvider({ resources })).create("disk", { name: "n" });
  };
  for (const [names, id, isRecorded] of [
    [[], "", true],
    [["id"], "7", true],
    [["id"], "", false],
    [["name"], "7", false],
    [["name", "id"], "", false],
    [["name", "id"], "7", true],
  ] as const) {
    const { message, recorded } = await failure(identified([...names], id));
    assert.deepEqual([message, recorded], ["No room", isRecorded ? { name: "n", id } : undefined], `${names} ${id}`);
  }
  assert.deepEqual(await identified(["name"], "", false), { name: "n", id: "" });
  await assert.rejects(identified(["id"], "", false), /empty identity: It has to set id/);
});

test("a failure does not overtake the request that creates the object", async () => {
  const create: Disk["create"] = async (_, { partial }) => {
    const creating = http.post("https://api.test/disks").then(() => partial({ id: "d7" }));
    return (await Promise.all([creating, Promise.reject(new ProviderError("No quota"))]))[1];
  };
  assert.equal((await failure(lab({ create }).create("disk", { name: "n" }))).recorded?.id, "d7");
});

test("a create with an unusable result keeps the rest of its object", async () => {
  const { message, recorded } = await failure(lab({ create: (planned) => ({ ...planned, id: "d7" }) as never }).create("disk", { name: "n" }));
  assert.match(message, /revision is missing/);
  assert.equal(recorded?.id, "d7");
});

test("a failed update records only what was saved", async () => {
  const update: Disk["update"] = (_, { size }, { partial }) => {
    partial({ size });
    throw new ProviderError("No room for the note");
  };
  assert.deepEqual((await failure(lab({ update }).update("disk", recorded, { name: "n", size: 2, note: "new" }))).recorded, { ...recorded, size: 2 });
});

test("an attribute that was never recorded cannot end up in a request", async () => {
  const importing = lab();
  const imported = await importing.import("disk", "n");
  assert.deepEqual(imported, { name: "n", size: 1, note: null, labels: null, rules: null });
  await assert.rejects(importing.delete("disk", imported), /id is needed, but has not been recorded/);
  await assert.rejects(importing.delete("disk", { ...recorded, id: ".." }), /cannot name an object/);
  assert.deepEqual(importing.requests, []);
});

test("private data passes from step to step", async () => {
  const seen: number[][] = [];
  const stepping = lab({
    create(planned, context) {
      context.private = Uint8Array.of(1);
      return disk.create(planned, context);
    },
    read(recorded, context) {
      context.private = Uint8Array.of(...context.private, 2);
      return recorded;
    },
    delete: (_, context) => void seen.push([...context.private]),
  });
  const read = await stepping.read("disk", await stepping.create("disk", { name: "n" }));
  await stepping.delete("disk", read ?? assert.fail());
  assert.deepEqual(seen, [[1, 2]]);
});

test("validation names every invalid attribute", async () => {
  const rules = [{ port: 0 }, { port: 1.5, protocol: "icmp" as "tcp" }];
  const { diagnostics } = await failure(lab().create("disk", { name: "n", rules }));
  const paths = diagnostics.map(({ path }) => path.join("."));
  assert.deepEqual(paths, ["rules.0.port", "rules.1.port", "rules.1.protocol"]);
  const warning = lab({ validate: ({ size }, { warn }) => warn(`The size is ${size}`) });
  await warning.create("disk", { name: "n" });
  assert.equal(warning.warnings[0]?.summary, "The size is 1");
});

test("an upgrade drops removed attributes and keeps large numbers", async () => {
  const upgrading = lab({ version: 2, upgrade: (version, { title, ...rest }) => ({ ...rest, name: `${title}${version}` }) });
  const upgraded = await upgrading.upgrade("disk", 1, { title: "n", removed: true, revision: 2n ** 70n + 1n });
  assert.deepEqual(upgraded, { name: "n1", note: null, labels: null, rules: null, revision: 2n ** 70n + 1n });
  await assert.rejects(lab({ version: 2 }).upgrade("disk", 1, {}), /no upgrade from version 1/);
});

test("the lab enforces pravo's rules", async () => {
  await assert.rejects(lab({ create: () => recorded }).create("disk", { name: "n" }), /differs from the plan: note/);
  const read: Disk["read"] = (recorded) => http.post("https://api.test/search").then(() => recorded);
  await assert.rejects(lab({ read }).read("disk", recorded), /only an apply may write/);
  assert.deepEqual(await lab({ read }, { server: () => ({}), isRead: ({ path }) => path === "/search" }).read("disk", recorded), recorded);
});

test("a definition that cannot work is refused", () => {
  assert.throws(() => lab({ update: undefined }), /disk: size can change, so implement update/);
  assert.throws(() => lab({ timeoutSeconds: 0 }), /timeoutSeconds/);
  const refusals = [
    [optional(t.set(rule)), /disk.bad.port: the elements of a set/],
    [optional(t.list(t.list(rule))), /collection of collections/],
    [optional(t.object({ id: computed(t.string, { identity: true }) })), /only on top-level/],
    [optional(t.integer, { default: 2 ** 60 }), /the default of disk.bad must be a number/],
  ] as const;
  for (const [bad, message] of refusals) {
    assert.throws(() => lab({ attributes: { ...attributes, bad } as typeof attributes }), message);
  }
});

test("a kept value follows its element in a list", async () => {
  const rules = required(t.list(t.object({ port: required(t.integer), note: optional(t.string), id: computed(t.string, { keepPrior: true }) })));
  const unused = () => assert.fail("only plans are made");
  const wall: Resource<{ rules: typeof rules }> = { attributes: { rules }, create: unused, read: unused, update: unused, delete: unused };
  const prior = {
    rules: [
      { port: 22, note: null, id: "a" },
      { port: 80, note: "web", id: "b" },
    ],
  };
  const config = { rules: [{ port: 1, note: "web" }, { port: 80, note: "site" }, { port: 22 }] };
  const { planned } = await new Lab(defineProvider({ resources: { wall } })).plan("wall", prior, config);
  assert.deepEqual(
    planned.rules?.map(({ id }) => id),
    [undefined, "b", "a"],
  );
});
