// What a provider can use in Lab. This project's package.json has no needs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { computed, defineProvider, env, sleep, t } from "@pravo/sdk";
import { Lab, type LabOptions } from "@pravo/sdk/testing";

function running(code: () => unknown, options: LabOptions<Record<never, never>> = {}) {
  const source = { attributes: { text: computed(t.string) }, read: async () => ({ text: String(await code()) }) };
  const lab = new Lab(defineProvider({ dataSources: { source } }), options);
  return { lab, text: lab.readData("source", {}).then(({ text }) => text) };
}

test("a missing need is named", async () => {
  await assert.rejects(running(() => new Date()).text, /add "clock": true/);
  await assert.rejects(running(() => Date.now()).text, /add "clock": true/);
  await assert.rejects(running(() => Math.random()).text, /add "random": true/);
  const { lab, text } = running(() => env("REGION"), { env: { REGION: "north" } });
  assert.equal(await text, "undefined");
  assert.match(String(lab.warnings[0]?.detail), /add "REGION" to pravo.needs.env/);
});

test("pauses, given dates, forms and the fake server need nothing", async () => {
  assert.equal(await running(() => sleep(3_600_000).then(() => new Date(performance.now()).getUTCHours())).text, "1");
  const server = () => ({ json: Date.now() > Math.random() });
  const post = async () => {
    const body = new FormData();
    body.append("a", new Blob(["b"]));
    return (await fetch("https://api.test", { method: "POST", body, signal: AbortSignal.timeout(600_000) })).json();
  };
  assert.equal(await running(post, { server, isRead: () => true }).text, "true");
});

test("fetch is under the rules for requests", async () => {
  await assert.rejects(running(() => fetch("https://api.test")).text, /this Lab has no server/);
  await assert.rejects(running(() => fetch("https://api.test", { method: "PUT" }), { server: () => ({}) }).text, /only an apply may write/);
});

test("a redirect takes no login to another origin, and cannot be endless", async () => {
  const server = () => ({ status: 307, headers: { location: "https://other.test" } });
  const { lab, text } = running(() => fetch("https://api.test", { headers: { authorization: "secret" } }), { server });
  await assert.rejects(text, /too many redirects/);
  assert.equal(lab.requests.filter(({ headers }) => headers.authorization).length, 1);
});
