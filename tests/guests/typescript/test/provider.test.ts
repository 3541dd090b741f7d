// Compares Lab with plain Node.js, and leaves the latter's results for the comparison with the component.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, test } from "node:test";
import outcomes from "../outcomes.json" with { type: "json" };
import { runChecks } from "../src/checks.ts";
import provider from "../src/provider.ts";
import { Lab, type LabError, type TestRequest } from "@pravo/sdk/testing";

const endpoint = String(process.env.ENDPOINT);
const takeLog = async () => (await (await fetch(`${endpoint}/log`)).json()) as unknown[];
const end = new AbortController();
after(() => end.abort());

async function forward({ url, method, headers, body }: TestRequest) {
  const response = await fetch(url, { method, headers, body: body?.slice(), redirect: "manual", signal: end.signal });
  return { status: response.status, headers: Object.fromEntries(response.headers), body: await response.text() };
}

const lab = new Lab(provider, { config: { endpoint }, server: forward, env: { DECLARED: "set", UNDECLARED: "set" } });
const update = (name: string) => lab.update("greeting_check", { name: "", length: 0, result: "" }, { name });

test("libraries behave as in Node.js, and reach only the fake server", async () => {
  const [result, requests] = [await runChecks(endpoint), await takeLog()];
  writeFileSync("expected.json", JSON.stringify({ result, requests }));
  assert.deepEqual((await update("checks")).result.split("\n"), result.split("\n"));
  assert.deepEqual(await takeLog(), requests);
  assert.equal(lab.requests.filter(({ path }) => !path.startsWith("/slow")).length, requests.length);
});

for (const [name, result] of Object.entries(outcomes.results)) {
  test(name, async () => assert.equal((await update(name)).result, result));
}

for (const [name, texts] of Object.entries(outcomes.errors)) {
  test(name, async () => {
    const line = readFileSync("src/provider.ts", "utf8").split(`  ${name}:`)[0]?.split("\n").length;
    await assert.rejects(update(name), ({ message, recorded }: LabError) => {
      return recorded === undefined && texts.every((text) => message.includes(text.replace("LINE", `src/provider.ts:${line}`)));
    });
  });
}
