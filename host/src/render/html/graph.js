// Draws the changes in their groups. An edge always joins two members of the same group, and stands
// for all dependencies between the changes in them.

/** How many members of a group are drawn. Deletions come first, and the search finds the others. */
const MOST_MEMBERS = 36;
/** If there are more changes than this, groups start folded. */
const MOST_UNFOLDED = 40;
const MOST_CHARACTERS = 32;
const CHARACTER_WIDTH = 7.3;
const SIGNS = { delete: "-", replace: "±", update: "~", create: "+", other: "·" };
const BOX_HEIGHT = 28;
const PADDING = 10;
/** A graph that would have to shrink further scrolls instead. */
const LEAST_SCALE = 0.75;

/** Strings among the children become text, never markup. */
function svg(name, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  element.append(...children);
  return element;
}

function labelled(label) {
  const width = [...label].reduce((columns, c) => columns + (c < "\u2e80" ? 1 : 2), 0);
  return { label, width: width * CHARACTER_WIDTH + 2 * PADDING, height: BOX_HEIGHT };
}

function relativeName(address, group) {
  const name = [...address.slice(group.length).replace(/^\./, "")];
  if (name.length > MOST_CHARACTERS) {
    name.splice(MOST_CHARACTERS / 2, name.length - MOST_CHARACTERS + 1, "…");
  }
  return name.join("");
}

class Graph {
  /** Whether a group is unfolded, if the reader has chosen. */
  #choices = new Map();
  #section;
  #data;
  #reveal;
  #changes;

  constructor(section, reveal) {
    this.#section = section;
    this.#data = JSON.parse(section.dataset.graph);
    this.#reveal = reveal;
  }

  /** Draws those of the entries that change an object. */
  show(entries) {
    this.#changes = entries.filter((entry) => this.#data?.paths[entry.index]);
    this.#section.hidden = this.#changes.length === 0;
    this.#draw();
  }

  #draw() {
    const content = this.#content(this.#changes, "", 0);
    const [width, height] = [content.width + 4, content.height + 4];
    const arrow = svg(
      "marker",
      { id: "arrow", refX: 6, refY: 3, markerWidth: 6, markerHeight: 6, orient: "auto" },
      svg("path", { d: "M0,0L6,3L0,6z" }),
    );
    const viewBox = `-2 -2 ${width} ${height}`;
    const picture = svg("svg", { viewBox, width }, arrow, content.element);
    picture.style.minWidth = `${width * LEAST_SCALE}px`;
    this.#section.querySelector(".card").replaceChildren(picture);
  }

  /** The members of a group, with the edges between them. */
  #content(changes, group, depth) {
    const members = new Map();
    for (const change of changes) {
      const path = this.#data.paths[change.index];
      const key = depth + 1 < path.length ? path[depth] : change;
      if (!members.has(key)) members.set(key, []);
      members.get(key).push(change);
    }
    const all = [...members.values()];
    const boxes = all.slice(0, MOST_MEMBERS).map((member) => this.#box(member, group, depth));
    const rest = all.slice(MOST_MEMBERS).flat();
    if (rest.length > 0) {
      const address = "Search to see these changes in the graph";
      boxes.push({ ...labelled(`and ${rest.length} more`), kind: "rest", address, changes: rest });
    }
    this.#connect(boxes);
    const { width, height, edges } = arrange(boxes);
    for (const edge of edges) edge.element = svg("path", { class: "edge", d: edge.path });
    const lines = edges.map((edge) => edge.element);
    const element = svg("g", {}, ...lines, ...boxes.map((box) => this.#element(box, edges)));
    return { width, height, element };
  }

  /** A change, or the innermost group around several. */
  #box(changes, parent, depth) {
    const path = this.#data.paths[changes[0].index];
    if (changes.length === 1) {
      const address = path.at(-1);
      const label = `${SIGNS[changes[0].tone]} ${relativeName(address, parent)}`;
      return { ...labelled(label), kind: "change", address, changes };
    }
    const isInSubgroup = ({ index }) => {
      const other = this.#data.paths[index];
      return depth + 2 < other.length && other[depth + 1] === path[depth + 1];
    };
    if (changes.every(isInSubgroup)) return this.#box(changes, parent, depth + 1);
    const address = path[depth];
    const all = this.#changes.length;
    const isUnfolded =
      this.#choices.get(address) ?? (all <= MOST_UNFOLDED || changes.length === all);
    const label = `${isUnfolded ? "▾" : "▸"} ${relativeName(address, parent)} · ${changes.length}`;
    const box = { ...labelled(label), kind: "group", address, changes };
    if (isUnfolded) {
      box.content = this.#content(changes, address, depth + 1);
      box.width = Math.max(box.width, box.content.width + 2 * PADDING);
      box.height += box.content.height + PADDING;
    }
    return box;
  }

  #connect(boxes) {
    const { paths, needs } = this.#data;
    const owners = new Map(boxes.flatMap((box) => box.changes.map(({ index }) => [index, box])));
    for (const box of boxes) {
      box.needs = new Set();
      const reached = new Set(box.changes.flatMap(({ index }) => needs[index]));
      for (const vertex of reached) {
        const isJunction = vertex >= paths.length;
        if (isJunction) needs[vertex].forEach((next) => reached.add(next));
        else if (owners.has(vertex)) box.needs.add(owners.get(vertex));
      }
      box.needs.delete(box);
    }
  }

  #element(box, edges) {
    const { kind, address, changes, content, width, height } = box;
    const gravest = changes.reduce((one, other) => (other.rank < one.rank ? other : one));
    const face = svg(
      "g",
      { class: `box ${kind} ${gravest.tone}`, role: "button", tabindex: 0 },
      svg("title", {}, kind === "change" ? `${gravest.verb} ${address}` : address),
      svg("rect", { width, height, rx: 6 }),
      svg("text", { x: PADDING, y: BOX_HEIGHT / 2 }, box.label),
    );
    const own = edges.filter(({ from, to }) => from === box || to === box);
    face.onpointerenter = () => own.forEach(({ element }) => element.classList.add("lit"));
    face.onpointerleave = () => own.forEach(({ element }) => element.classList.remove("lit"));
    face.onclick = () => (kind === "group" ? this.#toggle(box) : this.#reveal(changes[0]));
    face.onkeydown = (event) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      face.onclick();
    };
    if (kind === "group") {
      face.dataset.group = address;
      face.setAttribute("aria-expanded", Boolean(content));
    }
    const element = svg("g", { transform: `translate(${box.x} ${box.y})` }, face);
    if (content) {
      element.append(
        svg("g", { transform: `translate(${PADDING} ${BOX_HEIGHT})` }, content.element),
      );
    }
    return element;
  }

  #toggle({ address, content }) {
    this.#choices.set(address, !content);
    this.#draw();
    this.#section.querySelector(`[data-group="${CSS.escape(address)}"]`).focus();
  }
}
