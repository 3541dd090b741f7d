// A provider on common libraries, with common mistakes. tests/tests/languages/clients.rs puts it into a new project.

import { computed, defineProvider, env, http, ProviderError, type Resource, required, sleep, t, waitFor } from "@pravo/sdk";
import axios from "axios";
import ky from "ky";
import { runChecks } from "./checks.ts";

const loaded = new Date();
const never = () => waitFor("the end", { timeoutMs: 600_000 }, () => ({ pending: "busy" }));

/** outcomes.json says what each one leads to. */
const behaviours: Record<string, (base: string) => unknown> = {
  checks: runChecks,
  date: () => new Date() > loaded,
  variables: () => `${env("DECLARED")} ${env("UNDECLARED")}`,
  order: () => ["b", "é", "A", "a-2", "z", "a", "B"].sort((one, other) => one.localeCompare(other, "en")),
  locales: () => [(1234.5).toLocaleString("en-US"), new Date(1e12).toLocaleDateString("en-CA"), new Date(0).toLocaleString("de")].join(" "),
  async lock(base) {
    const list = (await http.get(`${base}/list`)).json<string[]>();
    await http.put(`${base}/list`, { json: [...list, "lock"] });
  },
  timers: () => void [setTimeout(never, 600_000), setInterval(never, 1)],
  race: (base) => Promise.race([http.get(base).then(({ status }) => status), sleep(600_000).then(never)]),
  unawaitedSuccess: (base) => void http.put(base),
  async handledLate(base) {
    const early = http.put(`${base}/status/409`);
    await http.get(base).then(() => http.get(base));
    return early.catch(() => "handled");
  },
  unawaitedRequest: (base) => void http.put(`${base}/status/409`),
  unawaitedFetch: (base) => void fetch(`${base}/status/409`, { method: "PUT" }),
  overtakenFetch: (base) => [fetch(`${base}/status/409`, { method: "PUT" }), http.get(base).then(() => http.get(base))][1],
  unawaitedRetry: (base) => void ky.put(`${base}/status/503`),
  unawaitedPause: () => void sleep(1000).catch(() => {}),
  unawaitedWait: () => void never(),
  rejection: () => void Promise.reject(new Error("lost")),
  random: () => crypto.randomUUID(),
  cause: () => Promise.reject(new Error("outer", { cause: new Error("inner", { cause: { code: 7 } }) })),
  expected: () => Promise.reject(new ProviderError("No quota", "", [], { cause: "full" })),
  object: () => Promise.reject({ code: 7 }),
  ky: async (base) => void (await ky.post(`${base}/status/409`, { timeout: false }).json()),
  axios: async (base) => void (await axios.post(`${base}/status/409`)),
};

const attributes = { name: required(t.string), length: computed(t.integer), result: computed(t.string) };

async function run(name: string, base: string) {
  return { name, length: name.length, result: String(await behaviours[name]?.(base)) };
}

const check: Resource<typeof attributes, string> = {
  attributes,
  plan: (_, planned) => ({ ...planned, length: planned.name.length }),
  create: ({ name }, { configuration }) => run(name, configuration),
  read: (recorded) => recorded,
  update: (_, { name }, { configuration }) => run(name, configuration),
  delete: () => void never(),
};

export default defineProvider({
  attributes: { endpoint: required(t.string) },
  configure: ({ endpoint }) => endpoint,
  concurrent: false,
  resources: { greeting_check: check },
});
