import assert from "node:assert/strict";
import { test } from "node:test";
import { computed, defineProvider, type Resource, required, t, waitFor } from "@pravo/sdk";
import { Lab } from "@pravo/sdk/testing";

const attributes = { size: required(t.integer), revision: computed(t.integer) };

type Server = Resource<typeof attributes>;

/** A lab whose resource notes each call with its time limit, and fails if it is given the block `timeouts`. */
function lab(overrides: Partial<Server> = {}) {
  const calls: string[] = [];
  const note = (call: string, ...objects: (object | null)[]) => {
    assert.ok(objects.every((object) => object === null || !("timeouts" in object)));
    calls.push(call);
  };
  const server: Server = {
    attributes,
    userTimeouts: true,
    create(planned, { timeoutMs }) {
      note(`create ${timeoutMs / 1000}`, planned);
      return { ...planned, revision: 1 };
    },
    read: ({ size, revision }) => ({ size, revision }),
    update(prior, planned, { timeoutMs }) {
      note(`update ${timeoutMs / 1000}`, prior, planned);
      return { ...planned, revision: prior.revision + 1 };
    },
    delete: (recorded, { timeoutMs }) => note(`delete ${timeoutMs / 1000}`, recorded),
    ...overrides,
  };
  return Object.assign(new Lab(defineProvider({ resources: { server } })), { calls });
}

test("each operation gets the user's limit, or else the type's, or else two minutes", async () => {
  const timeouts = { create: "1h30m", update: "90s", delete: "24h" };
  for (const [overrides, limits, expected] of [
    [{}, timeouts, ["create 5400", "update 90", "delete 86400"]],
    [{ timeoutSeconds: 600 }, { update: "1s" }, ["create 600", "update 1", "delete 600"]],
    [{}, undefined, ["create 120", "update 120", "delete 120"]],
    [{ userTimeouts: false, timeoutSeconds: 7 }, undefined, ["create 7", "update 7", "delete 7"]],
  ] as const) {
    const timed = lab(overrides);
    const created = await timed.create("server", { size: 1, timeouts: limits });
    const updated = await timed.update("server", created, { size: 2, timeouts: limits });
    await timed.delete("server", (await timed.read("server", updated)) ?? assert.fail("the server is gone"));
    assert.deepEqual(timed.calls, expected);
  }
});

test("a change of only the limits is recorded without calling update", async () => {
  const timed = lab();
  const created = await timed.create("server", { size: 1 });
  const config = { size: 1, timeouts: { delete: "5m" } };
  assert.deepEqual(await timed.plan("server", created, config), { action: "update", planned: created, replace: [] });

  const updated = await timed.update("server", created, config);
  assert.equal((await timed.plan("server", updated, config)).action, "none");
  await timed.delete("server", updated);
  assert.deepEqual(timed.calls, ["create 120", "delete 300"]);
});

test("a create that runs out of time keeps the limits with its object", async () => {
  const create: Server["create"] = (planned, { partial, timeoutMs }) => {
    partial(planned);
    return waitFor("the server", { timeoutMs }, () => ({ pending: "booting" }));
  };
  const timed = lab({ create });
  const error = await timed.create("server", { size: 1, timeouts: { create: "45s", delete: "3s" } }).catch((thrown) => thrown);
  assert.match(error.message, /Timed out after 45s/);
  await timed.delete("server", error.recorded);
  assert.deepEqual(timed.calls, ["delete 3"]);
});

test("an upgrade carries the limits past the provider's code", async () => {
  const upgrade: Server["upgrade"] = (_, stored) => ({ size: Object.keys(stored).length, revision: 1 });
  const timed = lab({ version: 1, upgrade });
  for (const timeouts of [{ delete: "9s" }, { delete: 9 }, "9s"]) {
    const upgraded = await timed.upgrade("server", 0, { cores: 4, timeouts });
    assert.equal(upgraded.size, 1);
    await timed.delete("server", upgraded);
  }
  assert.deepEqual(timed.calls, ["delete 9", "delete 120", "delete 120"]);
});

test("a limit is a duration from a second to a day", async () => {
  for (const create of ["", "90", "0s", "24h1s", "1.5h", "-1s", "1d", "500ms", "1h 30m", "1s\n"]) {
    await assert.rejects(lab().plan("server", null, { size: 1, timeouts: { create } }), /timeouts\.create: It must be a duration from 1s to 24h/);
  }
});
