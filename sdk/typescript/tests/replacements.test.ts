// Compares `replace` in collections with the rule in the SDK's reference, for random changes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineProvider, optional, type Resource, required, t } from "@pravo/sdk";
import { Lab } from "@pravo/sdk/testing";

const SEEDS = 500;

interface Volume {
  readonly name: string;
  readonly encrypted: boolean | null;
  readonly size: number | null;
}

const marked = t.object({
  name: required(t.string),
  encrypted: optional(t.boolean, { replace: true }),
  size: optional(t.integer, { replace: (prior, planned) => (planned ?? 0) < (prior ?? 0) }),
});
const unmarked = t.object({ name: required(t.string), encrypted: optional(t.boolean), size: optional(t.integer) });
const attributes = { list: optional(t.list(marked)), map: optional(t.map(marked)), set: optional(t.set(unmarked), { replace: true }) };

const server: Resource<typeof attributes> = {
  attributes,
  create: (planned) => planned,
  read: (recorded) => recorded,
  update: (_, planned) => planned,
  delete() {},
};

/** Some volumes, and the same after a few edits. There are few values, so that elements often share them. */
function randomChange(seed: number): [Volume[], Volume[]] {
  let state = seed;
  const below = (limit: number) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return (state >>> 12) % limit;
  };
  const pick = <T>(...values: T[]) => values[below(values.length)] as T;
  const volume = (): Volume => ({ name: pick("a", "b", "c"), encrypted: pick(null, false, true), size: pick(null, 1, 2) });
  const old = Array.from({ length: below(5) }, volume);
  const edited = [...old];
  for (let edits = 1 + below(2); edits > 0; edits--) {
    const [taken = volume()] = edited.splice(below(edited.length + 1), 1);
    const name = pick("name", "encrypted", "size" as const);
    edited.splice(below(edited.length + 1), 0, ...pick([], [taken], [taken], [taken, taken], [{ ...taken, [name]: volume()[name] }]));
  }
  return [old, edited];
}

function canUpdateInOrder(old: Volume[], edited: Volume[]): boolean {
  return [...old.keys(), ...edited.keys()].every(
    (at) => (old[at]?.encrypted ?? null) === (edited[at]?.encrypted ?? null) && (old[at]?.size ?? 0) <= (edited[at]?.size ?? 0),
  );
}

function haveSameElements(old: Volume[], edited: Volume[]): boolean {
  const isIn = (volumes: Volume[]) => (volume: Volume) => volumes.some((other) => JSON.stringify(other) === JSON.stringify(volume));
  return old.every(isIn(edited)) && edited.every(isIn(old));
}

for (const [kind, config, canUpdate] of [
  ["list", (list: Volume[]) => ({ list }), canUpdateInOrder],
  ["map", (volumes: Volume[]) => ({ map: Object.fromEntries(volumes.entries()) }), canUpdateInOrder],
  ["set", (set: Volume[]) => ({ set }), haveSameElements],
] as const) {
  test(`a ${kind} replaces its object exactly if no update can make the change`, async () => {
    const lab = new Lab(defineProvider({ resources: { server } }));
    let replacements = 0;
    for (let seed = 0; seed < SEEDS; seed++) {
      const [old, edited] = randomChange(seed);
      const { action } = await lab.plan("server", await lab.create("server", config(old)), config(edited));
      assert.equal(action === "replace", !canUpdate(old, edited), `seed ${seed}: from ${JSON.stringify(old)} to ${JSON.stringify(edited)}`);
      replacements += Number(action === "replace");
    }
    assert.ok(replacements > SEEDS / 5 && replacements < (SEEDS * 4) / 5, `${replacements} replacements leave one outcome hardly tested`);
  });
}
