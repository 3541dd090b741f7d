// Most examples come from the tests of read.rs, graphql.rs and request.rs in host/crates/model/src/capability.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { defineProvider, http, required, t } from "@pravo/sdk";
import { Lab, type TestRequest } from "@pravo/sdk/testing";

const project = mkdtempSync(join(tmpdir(), "pravo-reads-"));
process.chdir(project);
after(() => rmSync(project, { recursive: true }));

const JSON_TYPE = "application/json";
const FORM_TYPE = "application/x-www-form-urlencoded";
const card = { id: "c1" };

function declareReads(reads: unknown) {
  writeFileSync(join(project, "package.json"), JSON.stringify({ pravo: { needs: { reads } } }));
}

/** A lab whose resource sends this request in every operation. */
function sending(line: string, headers = {}, body = "", isRead?: (request: TestRequest) => boolean) {
  const [method = "", target = ""] = line.split(" ");
  const send = () => http.request(method, target.replace(/^\//, "https://a.example/"), { headers, body }).then(() => card);
  const resource = { attributes: { id: required(t.string, { replace: true }) }, create: send, read: send, delete() {} };
  return new Lab(defineProvider({ resources: { card: resource } }), { server: () => ({}), isRead });
}

async function isSent(...request: Parameters<typeof sending>) {
  const lab = sending(...request);
  await lab.read("card", card).catch((error) => assert.match(error.message, /only an apply may write/));
  return lab.requests.length > 0;
}

const isSentAs = (line: string, type: string, body: string) => isSent(line, { "Content-Type": type }, body);

async function check(rule: string, allowed: string[], denied: string[]) {
  declareReads([rule]);
  for (const target of [...allowed, ...denied]) {
    assert.equal(await isSent(`PATCH ${target}`), allowed.includes(target), `${rule}: ${target}`);
  }
}

test("a read that package.json declares needs no second declaration", async () => {
  declareReads(undefined);
  await assert.rejects(sending("POST /cards/c1?key=secret").read("card", card), /add "POST \/cards\/c1\?key=\*" to pravo.needs.reads/);
  declareReads(["kms:Decrypt", "POST /cards/*"]);
  assert.deepEqual(await sending("POST /cards/c1").read("card", card), card);
  assert.equal(await isSent("POST /cards"), false);
});

test("the manifest is found from a subdirectory", async (context) => {
  declareReads(["POST /search"]);
  mkdirSync("test");
  process.chdir("test");
  context.after(() => process.chdir(project));
  assert.ok(await isSent("POST /search"));
});

test("reads must be a list of rules", () => {
  for (const reads of ["POST /search", [1]]) {
    declareReads(reads);
    assert.throws(() => sending("GET /"), /package.json must be a list of rules/);
  }
});

test("isRead allows further requests, and an apply may send any", async () => {
  declareReads(["POST /search"]);
  const sent = ["/search", "/graphql", "/other"].map((target) => isSent(`POST ${target}`, {}, "", ({ path }) => path === "/graphql"));
  assert.deepEqual(await Promise.all(sent), [true, true, false]);
  assert.deepEqual(await sending("POST /graphql", {}, '{"query": "mutation {a}"}').create("card", card), card);
});

test("the query is exact", async () => {
  const queries = ["", "by=me", "dryRun=&by=me", "dryRun=All&dryRun=&by=me", "dryRun=All&by=me&x=1", "dryrun=All&by=me", "dryRun=All&by=;dryRun="];
  const denied = queries.map((query) => `/x?${query}`);
  await check("PATCH /x?dryRun=All&by=*", ["/x?dryRun=All&by=me", "/x?by=&dryRun=All"], denied);
});

test("a star is one segment, and two are the rest", async () => {
  await check("PATCH /a/*", ["/a/b:c"], ["/a", "/a/", "/a/b/c", "/a/b%2Fc", "/a/..", "/a/..;", "/a/%252f", "/b/c"]);
  await check("PATCH a.example/a/**", ["/a", "/a/b/c"], ["/a/b%2Fc", "/a/b?c=d"]);
  await check("PATCH /**", ["/"], []);
  for (const rule of ["POST /a", "PATCH c.d/a", "", "patch /a", "PATCH a", "PATCH /**/a", "PATCH https://a.example/a"]) {
    await check(rule, [], ["/a"]);
  }
});

test("a read of one site is none of another", async () => {
  await check("PATCH *.a.example/", ["https://b.a.example/", "http://c.b.a.example/"], ["/", "https://b.a.example:8443/"]);
  await check("PATCH A.example:443/", ["/"], ["http://a.example/"]);
  assert.equal(await isSent("PATCH /", { Host: "a.example" }), true);
  assert.equal(await isSent("PATCH /", { Host: "b.example" }), false);
});

test("a rule admits queries but no mutation, at any path and in any form", async () => {
  declareReads(["POST /**", "POST /**?query=*"]);
  const queries = [
    "{a}",
    "# no mutation {\r\nquery Q($a: In = {b: 1}) {a {b} subscription {mutation}}",
    '{a(text: "\\")} mutation {")}',
    '{a(text: """b""")}',
  ];
  const mutations = [
    "mutation{a}",
    "subscription {a}",
    "\ufeff, # {\n mutation M($a: ID) {a}",
    'query A {a(b: "{\\\\")} mutation B {b}',
    "fragment F on T {a} mutation {...F}",
    "{a} #\rmutation {b}",
    '{a(b: """ " """)} mutation {b}',
  ];
  for (const query of [...queries, ...mutations]) {
    const [form, call] = [`query=${encodeURIComponent(query)}`, JSON.stringify({ query })];
    for (const line of ["POST /graphql", "POST /api"]) {
      const verdicts = await Promise.all([
        isSentAs(line, JSON_TYPE, call),
        isSentAs(line, "text/plain", `${call} and more`),
        isSentAs(line, JSON_TYPE, `[{"query": "{a}"}, ${call}]`),
        isSentAs(line, "application/graphql", query),
        isSentAs(line, FORM_TYPE, form),
        isSentAs(`${line}?${form}`, JSON_TYPE, '{"query": "{a}"}'),
        isSentAs(`GET /graphql?${form}`, JSON_TYPE, ""),
      ]);
      assert.deepEqual(verdicts, Array(7).fill(queries.includes(query)), `${line} ${query}`);
    }
  }
});

test("only an endpoint of GraphQL must show a query", async () => {
  declareReads(["POST /**"]);
  for (const body of [
    '{"extensions": {"persistedQuery": {}}}',
    '{"query": "{a}", "documentId": "1"}',
    '{"query": "mutation testing"}',
    '{"query": "avg:api.mutation{*}", "type": "metric"}',
    '{"query": "muta\\ud800tion {a}"}',
    "",
  ]) {
    assert.equal(await isSentAs("POST /search", JSON_TYPE, body), true, body);
    assert.equal(await isSentAs("POST /v1/graphql.json", JSON_TYPE, body), false, body);
  }
});

test("JSON that only a lenient server reads hides no mutation", async () => {
  declareReads(["POST /**"]);
  for (const body of [
    '{"Query": "mutation {a}", "Query": "{a}"}',
    '{"query": "mutation {a}", "variables": "\\ud800"}',
    '{"\\ud800": 1, "query": "mutation {a} #\\ud800"}',
    `{"variables": ${"[".repeat(200)}${"]".repeat(200)}, "query": "mutation {a}"}`,
    '[null, {"query": "mutation {a}"}]',
  ]) {
    assert.equal(await isSentAs("POST /api", JSON_TYPE, body), false, body);
    assert.equal(await isSentAs("POST /api", JSON_TYPE, body.replace("mutation", "")), true, body);
  }
});

test("a request that overrides its method is no read", async () => {
  declareReads(["POST /search"]);
  for (const [type, body] of [
    [FORM_TYPE, "a=1&+%5Fmethod[]=PUT"],
    ["multipart/form-data; boundary=b", '--b\r\nContent-Disposition: form-data; name="_method"\r\n\r\nPUT\r\n--b--'],
    [JSON_TYPE, '{"\\u005fmethod": "PUT"}'],
    [JSON_TYPE, '\ufeff{"_method": "PUT"} and more'],
  ] as const) {
    assert.equal(await isSentAs("POST /search", type, body), false, body);
    assert.equal(await isSentAs("POST /search", type, body.replace("method", "other")), true, body);
    assert.equal(await isSent("POST /search", { "Content-Type": type, "Content-Encoding": "gzip" }), false, type);
  }
  assert.equal(await isSentAs("POST /search", JSON_TYPE, '{"filter": {"_method": "card"}}'), true);
  assert.equal(await isSent("GET /?_method=PUT"), false);
  assert.equal(await isSent("GET /", { X_HTTP_Method: "PUT" }), false);
});

test("a host gets only the requests that package.json lists", async () => {
  const needs = { net: [{ host: "a.example", requests: ["POST /cards"] }], reads: ["POST /search"] };
  writeFileSync(join(project, "package.json"), JSON.stringify({ pravo: { needs } }));
  await sending("POST /cards").create("card", card);
  await sending("POST /search").read("card", card);
  await assert.rejects(sending("GET /users").read("card", card), /add "GET \/users" to the host's requests/);
  await assert.rejects(sending("POST /cards", { "X-HTTP-Method": "PUT" }).create("card", card), /could hide/);
});
