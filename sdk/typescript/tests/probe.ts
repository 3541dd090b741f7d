// A provider that tries what only the real component can show. pravo's tests/tests/languages/typescript.rs builds it.

import { computed, type DataSource, defineProvider, env, http, optional, type Resource, required, sleep, t, waitFor } from "@pravo/sdk";

interface Api {
  readonly cards: string;
}

const values = {
  text: optional(t.string),
  numbers: optional(t.list(t.number)),
  large: optional(t.bigint),
  flags: optional(t.set(t.boolean)),
  tags: optional(t.map(t.string)),
  secret: optional(t.string, { writeOnly: true }),
  rules: optional(t.list(t.object({ port: required(t.integer, { replace: true }), protocol: optional(t.enum("tcp", "udp"), { default: "tcp" }) }))),
  seen: computed(t.string),
};

/** Records its configuration, and how it saw it. */
const echo: Resource<typeof values> = {
  attributes: values,
  create: (planned) => ({ ...planned, seen: `${planned.numbers} ${planned.large} ${planned.text?.length} ${planned.secret?.length}` }),
  read: (recorded) => recorded,
  update: (_, planned) => ({ ...planned, seen: "updated" }),
  delete() {},
};

function overflowStack(): number {
  return overflowStack() + 1;
}

const faults = { fault: required(t.string, { replace: true }), id: computed(t.string) };

/** Creates a card, and then fails. */
const faulty: Resource<typeof faults, Api> = {
  attributes: faults,
  async create({ fault }, { configuration, partial }) {
    const { id } = (await http.post(configuration.cards, { json: { name: fault, word: "x" } })).json<{ id: string }>();
    if (fault === "bug") {
      throw new TypeError("a bug before the ID was saved");
    }
    if (fault === "lookup") {
      await http.get(`${configuration.cards}/missing`);
    }
    if (fault === "unawaited") {
      void http.get(`${configuration.cards}/missing`);
      return { fault, id };
    }
    if (fault === "overtaken") {
      await Promise.all([http.get(configuration.cards).then(() => partial({ id })), Promise.reject(new Error("overtaken"))]);
    }
    partial({ id });
    if (fault === "overflow") {
      overflowStack();
    }
    return fault === "stuck" ? new Promise(() => {}) : waitFor("the card", { timeoutMs: 100 }, () => ({ pending: "printing" }));
  },
  read: (recorded) => recorded,
  async delete({ id }, { configuration }) {
    await http.delete(`${configuration.cards}/${id}`);
  },
};

const layouts = {
  word: required(t.string),
  layout: required(t.jsonText),
  id: computed(t.string, { identity: true }),
  secret: computed(t.string, { issuedOnce: true }),
  limit: computed(t.integer),
  revision: computed(t.integer),
};

/** A card with the built-in attributes. The service reformats its layout. An update to the word "crash" saves a checkpoint and then traps. */
const styled: Resource<typeof layouts, Api> = {
  attributes: layouts,
  userTimeouts: true,
  async create(planned, { configuration, timeoutMs }) {
    const json = { word: planned.word, layout: JSON.parse(planned.layout) };
    const { id, layout } = (await http.post(configuration.cards, { json })).json<{ id: string; layout: unknown }>();
    return { ...planned, id, layout: JSON.stringify(layout), secret: `issued-for-${id}`, limit: timeoutMs, revision: 1 };
  },
  async read({ id, limit, revision }, { configuration }) {
    const { word, layout } = (await http.get(`${configuration.cards}/${id}`)).json<{ word: string; layout: unknown }>();
    return { id, word, layout: JSON.stringify(layout), limit, revision };
  },
  async update({ id, revision }, planned, { configuration, partial }) {
    await http.patch(`${configuration.cards}/${id}`, { json: { word: planned.word } });
    partial({ revision: revision + 1 });
    if (planned.word === "crash") {
      overflowStack();
    }
    return { word: planned.word, layout: planned.layout };
  },
  async delete({ id }, { configuration }) {
    await http.delete(`${configuration.cards}/${id}`);
  },
};

const results = { results: computed(t.list(t.string)) };

async function* count(): AsyncGenerator<number> {
  yield 1;
  await new Promise((resolve) => setTimeout(resolve, 1));
  yield 2;
}

const runtime: DataSource<typeof results, Api> = {
  attributes: results,
  async read(_, { configuration }) {
    const order: unknown[] = [];
    const cancelled = setTimeout(() => order.push("cancelled"), 1);
    setTimeout(() => order.push("timer"), 0);
    queueMicrotask(() => order.push("microtask"));
    clearTimeout(cancelled);
    for await (const number of count()) {
      order.push(number);
    }
    const settled = await Promise.allSettled([
      http.get(configuration.cards),
      http.get(`${configuration.cards}/missing`),
      http.post(configuration.cards),
    ]);
    const winner = await Promise.race([sleep(600_000).then(() => "slow"), sleep(1).then(() => "fast")]);
    console.log("the winner is", { winner });
    return {
      results: [
        order.join(),
        settled.map((result) => (result.status === "fulfilled" ? result.value.status : result.reason.code)).join(),
        winner,
        await Promise.any([Promise.reject(new Error("no")), Promise.resolve("any")]).finally(() => "ignored"),
        String(new TextDecoder().decode(new TextEncoder().encode("é😀").subarray(0, 5)) === "é\ufffd"),
        String(env("PROBE")),
        [Date.now() > 1.7e12, new Date().getFullYear() > 2024, new Date(5).getTime(), new Date() instanceof Date].join(),
        `${crypto.randomUUID()} ${Math.random()}`,
      ],
    };
  },
};

export default defineProvider({
  attributes: { endpoint: required(t.string) },
  configure: async ({ endpoint }) => ({ cards: `${await endpoint}/cards` }),
  resources: { echo, faulty, styled },
  dataSources: { runtime },
});
