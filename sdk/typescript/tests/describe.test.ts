import assert from "node:assert/strict";
import { test } from "node:test";
import { describe } from "../package/src/describe.ts";
import type { Resource } from "../package/src/provider.ts";
import { required, t } from "../package/src/schema.ts";
import type { Entries } from "../package/src/values.ts";

test("relations are among the features of their type", () => {
  const attributes = { folder: required(t.string, { replace: true }) };
  const relations = { inside: ["acme folder:{folder}"] };
  const note: Resource<typeof attributes> = { attributes, relations, create: (planned) => planned, read: (recorded) => recorded, delete() {} };
  const features = describe({ resources: { acme_note: note } }, "1.0.0").features as Entries;
  assert.deepEqual(features.acme_note, { relations });
});
