import assert from "node:assert/strict";
import { test } from "node:test";
import { computed, defineProvider, type HttpResponse, http, t } from "@pravo/sdk";
import { Lab, type TestResponse } from "@pravo/sdk/testing";

async function exchange(response: TestResponse, send: () => Promise<string>) {
  const source = { attributes: { text: computed(t.string) }, read: async () => ({ text: await send() }) };
  const lab = new Lab(defineProvider({ dataSources: { source } }), { server: () => response, isRead: () => true });
  const { text } = await lab.readData("source", {});
  return { text, request: lab.requests[0] };
}

test("a request has its query, headers and JSON", async () => {
  const options = { query: { q: "a&b", none: null, page: 2 }, headers: { "Content-Type": "application/x+json" }, json: { id: 2n ** 64n } };
  const show = (response: HttpResponse) => `${response.header("ETag")} ${response.json<{ id: bigint }>().id}`;
  const response = { headers: { etag: "e" }, body: '\ufeff{"id": 9007199254740993}' };
  const { text, request } = await exchange(response, () => http.post("https://api.test/x?a=1#part", options).then(show));
  assert.equal(text, "e 9007199254740993");
  assert.deepEqual(
    [request?.path, request?.headers, request?.json()],
    ["/x?a=1&q=a%26b&page=2", { "content-type": "application/x+json" }, options.json],
  );
});

test("an error quotes the body, but neither the query nor broken JSON", async () => {
  const get = async () => (await http.get("https://api.test/x?token=secret")).json<string>();
  const cases: [TestResponse, string][] = [
    [{ status: 404, body: "no\n such" }, "The server refused the request: GET https://api.test/x: the server answered 404: no such"],
    [{ status: 408 }, "The request timed out: GET https://api.test/x: the server answered 408"],
    [{ status: 302 }, "The server refused the request: GET https://api.test/x: the server answered 302"],
    [{ body: "<html>" }, "The server's response cannot be decoded: GET https://api.test/x: the server answered 200, but not with JSON: <html>"],
    [{ body: '{"secret' }, "The server's response cannot be decoded: GET https://api.test/x: the server answered 200, but not with JSON"],
  ];
  for (const [response, message] of cases) {
    await assert.rejects(exchange(response, get), { message });
  }
});
