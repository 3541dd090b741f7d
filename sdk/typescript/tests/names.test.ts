// pravo's tests/tests/network/names.rs runs the same table through the host's rules.

import assert from "node:assert/strict";
import { test } from "node:test";
import { matches } from "../package/src/testing/rules.ts";
import table from "./names.json" with { type: "json" };

test("{*} matches encoded names, but no way out of its folder", () => {
  for (const [kind, segments] of Object.entries(table)) {
    for (const segment of segments) {
      const url = { pathname: `/a/${segment}`, search: "" } as URL;
      const matched = ["GET /a/*", "GET /a/{*}"].map((rule) => matches(rule, "GET", "a.example", url));
      assert.deepEqual(matched, [kind === "both", kind !== "neither"], segment);
    }
  }
});
