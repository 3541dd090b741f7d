// Arranges boxes in columns, each to the right of those that it needs. A box has a `width`, a
// `height` and a set of `needs`, and gets an `x` and a `y`.

const COLUMN_GAP = 56;
/** The straight end of an edge, which gives its arrow a direction. */
const STUB = 7;
const GAP = 10;
const ROW_WIDTH = 720;

const largest = (items, measure) => Math.max(0, ...items.map(measure));
const sum = (items, measure) => items.reduce((total, item) => total + measure(item), 0);
const middle = (box) => box.y + box.height / 2;

/** Returns the size of the arrangement, and its edges with their SVG paths. */
function arrange(boxes) {
  const edges = boxes.flatMap((from) => [...from.needs].map((to) => ({ from, to })));
  const connected = new Set(edges.flatMap(({ from, to }) => [from, to]));
  const columns = assignColumns(connected);
  const routes = edges.map((edge) => route(edge, columns));
  placeColumns(columns);
  const bottom = largest(columns.flat(), (box) => box.y + box.height + GAP);
  placeRows(
    boxes.filter((box) => !connected.has(box)),
    bottom,
  );
  const all = [...boxes, ...columns.flat()];
  return {
    width: largest(all, (box) => box.x + box.width),
    height: largest(all, (box) => box.y + box.height),
    edges: edges.map((edge, index) => ({ ...edge, path: trace(routes[index]) })),
  };
}

/** Groups can need each other. The edge that closes such a cycle points to the right. */
function assignColumns(boxes) {
  const columns = [];
  const columnOf = (box) => {
    if (box.column === undefined) {
      Object.assign(box, { column: -1, left: [], lanes: [] });
      box.column = largest([...box.needs], (need) => columnOf(need) + 1);
      (columns[box.column] ??= []).push(box);
    }
    return box.column;
  };
  boxes.forEach(columnOf);
  return columns;
}

/** The stops of an edge. It gets a lane in each column that it crosses, so that no box hides it. */
function route({ from, to }, columns) {
  const [first, last] = [from, to].sort((one, other) => one.column - other.column);
  const stops = [first];
  for (let column = first.column + 1; column < last.column; column++) {
    if (!first.lanes[column]) {
      first.lanes[column] = { width: 0, height: 0, left: [stops.at(-1)] };
      columns[column].push(first.lanes[column]);
    }
    stops.push(first.lanes[column]);
  }
  last.left.push(stops.at(-1));
  stops.push(last);
  return first === from ? stops : stops.reverse();
}

/** Sorts each column by the positions of its neighbours on the left, which avoids most crossings. */
function placeColumns(columns) {
  const heightOf = (column) => sum(column, (box) => box.height + GAP);
  const pull = (box) => sum(box.left, middle) / (box.left.length || 1);
  const height = largest(columns, heightOf);
  let x = 0;
  for (const column of columns) {
    const width = largest(column, (box) => box.width);
    let y = (height - heightOf(column)) / 2;
    for (const box of column.sort((one, other) => pull(one) - pull(other))) {
      Object.assign(box, {
        x: x + (width - box.width) / 2,
        y,
        sides: [x - STUB, x + width + STUB],
      });
      y += box.height + GAP;
    }
    x += width + COLUMN_GAP;
  }
}

/** Wraps boxes without edges into rows. A few form a single column, to keep their group narrow. */
function placeRows(boxes, top) {
  const width = boxes.length > 6 || top > 0 ? ROW_WIDTH : 0;
  let [x, y, nextY] = [0, top, top];
  for (const box of boxes) {
    if (x + box.width > width) [x, y] = [0, nextY];
    Object.assign(box, { x, y });
    x += box.width + GAP;
    nextY = Math.max(nextY, y + box.height + GAP);
  }
}

/** A path that is straight within columns and curved between them. */
function trace(stops) {
  const [from, to] = [stops[0], stops.at(-1)];
  const [exit, entrance] = from.x < to.x ? [1, 0] : [0, 1];
  const curves = stops.slice(1).map((stop, index) => {
    const previous = stops[index];
    const [start, end] = [previous.sides[exit], stop.sides[entrance]];
    const bend = (start + end) / 2;
    return `H${start}C${bend},${middle(previous)} ${bend},${middle(stop)} ${end},${middle(stop)}`;
  });
  const [start, end] = [from.x + exit * from.width, to.x + entrance * to.width];
  return `M${start},${middle(from)}${curves.join("")}H${end}`;
}
