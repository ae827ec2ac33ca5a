// Draws a state machine as SVG. States are ranked from top to bottom, and each arrow passes through a box that lists
// its events. The layout is Sugiyama's: layers, then an order within each layer, then positions.
const CHAR = 6.7, LINE = 15, GAP_X = 14, GAP_Y = 30, PORT = 16, MARGIN = 12, EVENTS_SHOWN = 4;
const MARKS = {taken: "\u2713", missed: "\u2717", unreachable: "\u2013"};

function svgElement(name, attributes, ...children) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children);
  return made;
}

// The lines of a box. If they do not all fit, missed events come first.
function eventLines(paths) {
  const line = path => ({words: `${MARKS[path.status]} ${path.event}`, status: path.status});
  if (paths.length <= EVENTS_SHOWN + 1) return paths.map(line);
  const of = status => paths.filter(path => path.status === status);
  const more = (status, count, words) => count ? [{words: `${MARKS[status]} ${count} ${words}`, status}] : [];
  const missed = of("missed"), shown = missed.slice(0, missed.length > EVENTS_SHOWN ? EVENTS_SHOWN - 1 : EVENTS_SHOWN);
  return [...shown.map(line), ...more("missed", missed.length - shown.length, "more missed"),
    ...more("taken", of("taken").length, "taken"), ...more("unreachable", of("unreachable").length, "unreachable")];
}

// Returns the states, the arrows with the chain of nodes that each passes from top to bottom, and the layers.
function buildGraph(names, paths) {
  const widest = lines => Math.max(0, ...lines.map(line => line.words.length)) * CHAR + 14;
  const between = (from, to) => paths.filter(path => path.from === from && path.to === to);
  const states = names.map(name => ({name, layer: 0, above: [], below: [], lines: eventLines(between(name, name))}));
  const arrows = [], layers = [];
  const place = node => { (layers[node.layer] ??= []).push(node); return node; };

  states.forEach((lower, i) => states.slice(0, i).forEach(upper => {
    for (const [from, to] of [[upper, lower], [lower, upper]]) {
      if (!between(from.name, to.name).length) continue;
      arrows.push({from, to, upper, lower, paths: between(from.name, to.name)});
      lower.layer = Math.max(lower.layer, upper.layer + 2);
    }
  }));
  states.forEach(place);
  const load = layer => (layers[layer] ?? []).reduce((sum, node) => sum + node.width, 0);
  const span = arrow => arrow.lower.layer - arrow.upper.layer;
  for (const arrow of arrows.sort((a, b) => span(a) - span(b))) {
    const isLong = span(arrow) > 2; // hard to follow by eye, so its box names its ends
    const ends = isLong ? [arrow.from.name, `\u2192 ${arrow.to.name}`].map(words => ({words, status: "ends"})) : [];
    const lines = [...ends, ...eventLines(arrow.paths)], chain = arrow.chain = [arrow.upper];
    let boxLayer = arrow.upper.layer + 1;
    for (let layer = boxLayer; layer < arrow.lower.layer; layer += 2)
      if (load(layer) < load(boxLayer)) boxLayer = layer;
    for (let layer = arrow.upper.layer + 1; layer < arrow.lower.layer; layer++) {
      const box = layer === boxLayer ? {lines, width: widest(lines), height: lines.length * LINE + 6} : {};
      chain.push(place({layer, above: [], below: [], width: 2, height: 0, ...box}));
    }
    chain.push(arrow.lower);
    chain.slice(1).forEach((node, i) => { node.above.push(chain[i]); chain[i].below.push(node); });
  }
  for (const state of states) {
    const ports = Math.max(state.above.length, state.below.length) + 1;
    state.width = Math.max(state.name.length * 9 + 30, widest(state.lines) + 10, ports * PORT);
    state.height = 32 + (state.lines.length ? (state.lines.length + 1) * LINE + 2 : 0);
  }
  return {states, arrows, layers};
}

const mean = values => values.reduce((sum, value) => sum + value, 0) / values.length;

// Sorts each layer by the positions of its neighbors, and keeps the order with the fewest crossings.
function orderLayers(layers) {
  const number = layer => layer.forEach((node, i) => { node.at = i; });
  const crossed = (left, right) => ["above", "below"].reduce((sum, side) =>
    sum + left[side].flatMap(a => right[side].filter(b => a.at > b.at)).length, 0);
  let best = {crossings: Infinity};

  layers.forEach(number);
  for (let round = 0; round < 16; round++) {
    const side = round % 2 ? "below" : "above";
    for (const layer of round % 2 ? [...layers].reverse() : layers) {
      const key = node => node[side].length ? mean(node[side].map(other => other.at)) : node.at;
      number(layer.sort((a, b) => key(a) - key(b)));
    }
    for (const layer of layers) {
      for (let i = 1; i < layer.length; i++) {
        if (crossed(layer[i], layer[i - 1]) > crossed(layer[i - 1], layer[i]) - round % 3 % 2) continue;
        layer.splice(i - 1, 2, layer[i], layer[i - 1]);
        number(layer);
      }
    }
    const crossings = layers
      .flatMap(layer => layer.flatMap((left, i) => layer.slice(i + 1).map(right => crossed(left, right))))
      .reduce((sum, count) => sum + count, 0);
    if (crossings < best.crossings) best = {crossings, layers: layers.map(layer => [...layer])};
  }
  return best.layers;
}

// Moves the nodes of a layer as close to their neighbors as their order and widths allow. Nodes that collide move on
// as one group.
function settle(layer) {
  const groups = [];
  let offset = 0;
  for (const node of layer) {
    const neighbors = [...node.above, ...node.below];
    node.offset = offset + node.width / 2;
    node.shift = (neighbors.length ? mean(neighbors.map(other => other.x)) : node.x) - node.offset;
    offset += node.width + GAP_X;
    groups.push([node]);
    const shift = i => mean(groups.at(i).map(member => member.shift));
    while (groups.length > 1 && shift(-2) > shift(-1)) groups.push(groups.splice(-2).flat());
  }
  for (const group of groups) {
    const shift = mean(group.map(member => member.shift));
    group.forEach(node => { node.x = node.offset + shift; });
  }
}

// Gives each node its center x, and the top and bottom of its layer. Returns the size of the drawing.
function position(layers) {
  const nodes = layers.flat();
  nodes.forEach(node => { node.x = 0; });
  for (let round = 0; round < 40; round++) (round % 2 ? [...layers].reverse() : layers).forEach(settle);
  const left = Math.min(...nodes.map(node => node.x - node.width / 2)) - MARGIN;
  let top = MARGIN;
  for (const layer of layers) {
    const height = Math.max(...layer.map(node => node.height));
    for (const node of layer)
      Object.assign(node, {x: node.x - left, y: top + (height - node.height) / 2, top, bottom: top + height});
    top += height + GAP_Y + 3 * Math.max(0, layer.length - 4);
  }
  return [Math.max(...nodes.map(node => node.x + node.width / 2)) + MARGIN, layers.at(-1)[0].bottom + MARGIN];
}

// Where the arrow from or to `neighbor` touches the state.
function port(state, side, neighbor) {
  const all = [...state[side]].sort((a, b) => a.x - b.x);
  return state.x + state.width * ((all.indexOf(neighbor) + 1) / (all.length + 1) - 0.5);
}

function drawArrow({chain, upper, lower, to}) {
  const first = port(upper, "below", chain[1]), last = port(lower, "above", chain.at(-2));
  const top = upper.y + upper.height, head = 9;
  let x = first, y = upper.bottom + (to === upper ? head : 0), line = `M${x} ${top + (to === upper ? head : 0)}V${y}`;
  for (const node of chain.slice(1)) {
    const toX = node === lower ? last : node.x, toY = node.top - (node === to ? head : 0), middle = (y + toY) / 2;
    line += `C${x} ${middle} ${toX} ${middle} ${toX} ${toY}`;
    [x, y] = [toX, node === lower ? lower.y - (node === to ? head : 0) : node.bottom];
    line += `V${y}`;
  }
  const [tipX, tipY, back] = to === lower ? [last, lower.y, -head] : [first, top, head];
  return [svgElement("path", {class: "line", d: line}),
    svgElement("path", {class: "head", d: `M${tipX} ${tipY}l-4.5 ${back}h9z`})];
}

const drawBox = (node, radius) =>
  svgElement("rect", {x: node.x - node.width / 2, y: node.y, width: node.width, height: node.height, rx: radius});
const drawLines = (node, top, inset) => node.lines.map((line, i) =>
  svgElement("text", {class: line.status, x: node.x - node.width / 2 + inset, y: top + (i + 1) * LINE}, line.words));

// paths: [{from, event, to, status}]. choose(from, to) is called for a click on an arrow, or with `to` null on a state.
function stateDiagram(machine, paths, choose) {
  const graph = buildGraph(machine.states, paths), [width, height] = position(orderLayers(graph.layers));
  const part = (kind, title, from, to, ...children) => {
    const group = svgElement("g", {class: kind, tabindex: 0, role: "button"},
      svgElement("title", {}, title), ...children);
    group.addEventListener("click", () => choose(from, to, group));
    group.addEventListener("keydown", event => { if (event.key === "Enter") choose(from, to, group); });
    return group;
  };
  const arrows = graph.arrows.map(arrow => {
    const box = arrow.chain.slice(1, -1).find(node => node.lines);
    const status = ["taken", "missed", "unreachable"].find(each => arrow.paths.some(path => path.status === each));
    return part(`arrow ${status}`, `${arrow.from.name} to ${arrow.to.name}`, arrow.from.name, arrow.to.name,
      ...drawArrow(arrow), drawBox(box, 2), ...drawLines(box, box.y - 1, 7));
  });
  const states = graph.states.map(state => {
    const isVisited = paths.some(path => path.status === "taken" && [path.from, path.to].includes(state.name));
    return part(`state ${isVisited ? "taken" : "missed"}`, machine.meanings[state.name], state.name, null,
      drawBox(state, 12), svgElement("text", {class: "name", x: state.x, y: state.y + 21}, state.name),
      ...(state.lines.length ? [svgElement("text", {class: "stays", x: state.x, y: state.y + 38}, "stays on")] : []),
      ...drawLines(state, state.y + 39, 12));
  });
  return svgElement("svg", {class: "diagram", width, height, viewBox: `0 0 ${width} ${height}`, role: "group",
    "aria-label": `The state machine ${machine.machine}`, style: `min-width: ${0.8 * width}px`}, ...arrows, ...states);
}
