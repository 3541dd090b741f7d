// Searches, filters and folds the entries of the page.

/** A search with at most this many results unfolds them and marks what it has found. */
const MOST_OPENED = 20;

const byId = (id) => document.getElementById(id);
const filters = [...byId("counts").children];
const entries = [...document.querySelectorAll("details")].map((element, index) => {
  const verb = element.querySelector(".verb").textContent;
  const rank = filters.findIndex((filter) => filter.value === verb);
  return { element, index, verb, rank, tone: element.className, text: element.textContent };
});
const graph = new Graph(byId("graph"), reveal);
let chosenVerb = null;
let shown = entries;
let openedBySearch = [];

function reveal({ element }) {
  element.open = true;
  element.scrollIntoView();
  element.querySelector("summary").focus();
}

function setOpen(some, open) {
  for (const { element } of some) element.open = open;
}

function update() {
  const words = byId("search").value.match(/\S+/g) ?? [];
  const patterns = words.map((word) => new RegExp(word.replace(/\W/g, "\\$&"), "gi"));
  for (const { element, verb, text } of entries) {
    const isChosen = chosenVerb === null || verb === chosenVerb;
    element.hidden = !isChosen || patterns.some((pattern) => text.search(pattern) < 0);
  }
  shown = entries.filter(({ element }) => !element.hidden);

  const results = words.length > 0 && shown.length <= MOST_OPENED ? shown : [];
  setOpen(openedBySearch, false);
  openedBySearch = results.filter(({ element }) => !element.open);
  setOpen(openedBySearch, true);
  mark(results, patterns);
  updateCounts();
  graph.show(shown);
  byId("to-graph").disabled = byId("graph").hidden;
}

/** A section keeps its heading, so that a search cannot make a plan seem free of deletions. */
function updateCounts() {
  for (const section of document.querySelectorAll(".entries")) {
    const card = section.querySelector(".card");
    const all = card.childElementCount;
    const count = card.querySelectorAll("details:not([hidden])").length;
    section.querySelector("small").textContent = count === all ? all : `${count} of ${all}`;
    card.hidden = count === 0;
  }
  for (const filter of filters) filter.setAttribute("aria-pressed", filter.value === chosenVerb);
  byId("found").value = shown.length < entries.length ? `${shown.length} of ${entries.length}` : "";
}

function mark(results, patterns) {
  if (!CSS.highlights) return;
  const highlight = new Highlight();
  const parts = results.flatMap(({ element }) => [...element.querySelectorAll("span, code")]);
  for (const { firstChild: text } of parts) {
    for (const match of patterns.flatMap((pattern) => [...text.data.matchAll(pattern)])) {
      const offsets = { startOffset: match.index, endOffset: match.index + match[0].length };
      highlight.add(new StaticRange({ startContainer: text, endContainer: text, ...offsets }));
    }
  }
  CSS.highlights.set("found", highlight);
}

for (const filter of filters) {
  filter.onclick = () => {
    chosenVerb = chosenVerb === filter.value ? null : filter.value;
    update();
  };
}
byId("search").oninput = update;
byId("expand").onclick = () => setOpen(shown, true);
byId("collapse").onclick = () => setOpen(shown, false);
byId("to-graph").onclick = () => byId("graph").scrollIntoView();
byId("tools").hidden = entries.length === 0;
update();
