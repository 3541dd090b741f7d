// An example provider that manages greeting cards through a REST API.

import { computed, defineProvider, http, optional, pathSegment, type Resource, required, type State, t } from "@pravo/sdk";

/** What `configure` gives to every operation. */
interface Api {
  readonly cards: string;
}

const attributes = {
  name: required(t.string, { replace: true, description: "The person to greet. Changing it replaces the card." }),
  word: optional(t.string, { default: "Hello", description: "The word to greet them with." }),
  id: computed(t.string, { identity: true, description: "The ID that the service gave the card." }),
};

type Card = State<typeof attributes>;

const card: Resource<typeof attributes, Api> = {
  description: "A greeting card.",
  attributes,

  async create(planned, { configuration }) {
    const response = await http.post(configuration.cards, { json: { name: planned.name, word: planned.word } });
    return { ...planned, id: response.json<Card>().id };
  },

  async read({ id }, { configuration }) {
    const response = await http.get(`${configuration.cards}/${pathSegment(id)}`, { allow: [404] });
    return response.status === 404 ? null : response.json<Card>();
  },

  async update({ id }, planned, { configuration }) {
    await http.patch(`${configuration.cards}/${pathSegment(id)}`, { json: { word: planned.word } });
    return { ...planned, id };
  },

  async delete({ id }, { configuration }) {
    await http.delete(`${configuration.cards}/${pathSegment(id)}`, { allow: [404] });
  },

  importId: "{id}",
  import: (id) => ({ id }),
};

export default defineProvider({
  attributes: {
    endpoint: optional(t.string, { default: "https://api.example.com", description: "The URL of the service." }),
  },
  configure: ({ endpoint }): Api => ({ cards: `${endpoint}/cards` }),
  // One operation at a time, so that locks work. Remove this if the operations share nothing.
  concurrent: false,
  resources: { greeting_card: card },
});
