// A view describes all its elements at each change, and this module changes only what differs in the document.
// So focus, selection, scroll and typed text survive updates. A string always becomes a text node.

/** @typedef {{sketch: Sketch | string, node: Element | Text, children: Map<string, Drawn>}} Drawn */

const svgTags = new Set(["svg", "path", "text"]);
/** @type {Draw} */
let drawPage = () => null;
/** @type {Map<string, Drawn>} */
let page = new Map();
/** @type {(() => void)[]} */
const hooks = [];
let isDue = false;

/**
 * Describes an element, such as `h("a.quiet", {href}, "text")`. Props are attributes, except for `key` (its identity in a list),
 * `onEVENT` (a redraw follows it), `value`, and the hooks `created` and `drawn`, which get the element.
 * @param {string} selector @param {Record<string, any>} props @param {Content[]} children @returns {Sketch}
 */
export function h(selector, props = {}, ...children) {
  const [tag, ...classes] = selector.split(".");
  return { tag, props: { ...props, class: [...classes, props.class].filter(Boolean).join(" ") || undefined }, children };
}

/**
 * Makes `draw` the source of the document's body.
 * @param {Draw} draw
 */
export function mount(draw) {
  drawPage = draw;
  redraw();
}

/** Draws the page before the next frame. A hidden tab has no frames, and so does no work. */
export function redraw() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    page = patchChildren(document.body, page, [drawPage()]);
    for (const hook of hooks.splice(0)) hook();
  });
}

/**
 * Names each child by its key or its place. An absent child keeps its place, so its siblings keep their names.
 * @param {Content[]} contents @param {string} prefix @param {Map<string, Sketch | string>} named
 */
function nameChildren(contents, prefix = "", named = new Map()) {
  contents.forEach((content, index) => {
    if (Array.isArray(content)) nameChildren(content, `${prefix}${index}/`, named);
    else if (content && typeof content === "object" && "tag" in content) {
      const name = `${prefix}${content.tag}:${content.props.key ?? index}`;
      named.set(named.has(name) ? `${name}#${index}` : name, content);
    } else if (content || content === 0) named.set(prefix + index, String(content));
  });
  return named;
}

/** @param {Element} parent @param {Map<string, Drawn>} before @param {Content[]} contents */
function patchChildren(parent, before, contents) {
  const wanted = nameChildren(contents);
  for (const [name, drawn] of before) if (!wanted.has(name)) drawn.node.remove();
  /** @type {Map<string, Drawn>} */
  const after = new Map();
  let next = parent.firstChild;
  for (const [name, sketch] of wanted) {
    const drawn = before.get(name) ?? create(sketch);
    if (drawn.sketch !== sketch) patch(drawn, sketch);
    // An element loses the focus when it moves, so its siblings move around it.
    if (drawn.node === next || drawn.node.contains(document.activeElement)) next = drawn.node.nextSibling;
    else parent.insertBefore(drawn.node, next);
    after.set(name, drawn);
  }
  return after;
}

/** @param {Sketch | string} sketch @returns {Drawn} */
function create(sketch) {
  if (typeof sketch === "string") return { sketch, node: new Text(sketch), children: new Map() };
  const { tag, props } = sketch;
  const node = svgTags.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  if (props.created) hooks.push(() => props.created(node));
  return { sketch: h(tag), node, children: new Map() };
}

/** @param {Drawn} drawn @param {Sketch | string} sketch */
function patch(drawn, sketch) {
  const { node, sketch: old } = drawn;
  drawn.sketch = sketch;
  if (node instanceof Text || typeof sketch === "string" || typeof old === "string") {
    node.nodeValue = String(sketch);
    return;
  }
  // The children come first, because a select needs its options before its value.
  drawn.children = patchChildren(node, drawn.children, sketch.children);
  for (const name of Object.keys({ ...old.props, ...sketch.props })) {
    if (old.props[name] !== sketch.props[name]) setProp(node, name, sketch.props[name]);
  }
  if (sketch.props.drawn) hooks.push(() => sketch.props.drawn(node));
}

/** @param {Element} element @param {string} name @param {any} value */
function setProp(element, name, value) {
  if (name === "key" || name === "created" || name === "drawn") return;
  if (name.startsWith("on")) {
    Reflect.set(element, name, (/** @type {Event} */ event) => {
      value?.(event);
      redraw();
    });
  } else if (name === "value") {
    if (Reflect.get(element, name) !== value || element instanceof HTMLOptionElement) Reflect.set(element, name, value ?? "");
  } else if (value === false || value === undefined) element.removeAttribute(name);
  else element.setAttribute(name, String(value));
}
