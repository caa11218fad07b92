// Reads where the browser has put the words of the HTML inside an SVG. All boxes are in the `<foreignObject>`'s units.

/** @typedef {{x: number, y: number, width: number, height: number}} Box */
/** A line as it shows. `joint` is what stands before it in the text: a line break, a space or nothing. `owner` has the style of its first letter.
 * A line that `isApart` is the rest of the one before it, in another colour on another background.
 * @typedef {{text: string, joint: string, box: DOMRect, owner: Element, isApart: boolean}} Line */
/** Lines with one look, which become one text. `wraps` is set if the browser has broken a line.
 * @typedef {{text: string, shown: string, box: Box, owner: Element, align: string, wraps: boolean}} Label */

/** A word, with a break after a hyphen, or one letter of a script that has no spaces. */
const PIECES = /[\u2e80-\ud7a3\uf900-\uffef]|[^ \t\n\u2e80-\ud7a3\uf900-\uffef-]+-*|-+|[ \t\n]+/g;
const UNPAINTED = "rgba(0, 0, 0, 0)";
const ALIGNMENTS = new Map(Object.entries({ center: "center", right: "right", end: "right" }));

/**
 * The texts, and the painted boxes behind them, such as the one that hides an arrow beneath its label.
 * @param {SVGForeignObjectElement} node @param {(what: string) => void} lose
 * @returns {{labels: Label[], papers: {box: Box, color: string}[]}}
 */
export function labelsIn(node, lose) {
  const { transform } = node.style;
  const { b, c } = matrixOf(node);
  // The browser gives only upright boxes on the screen, so a turned label is measured upright.
  if (b || c) node.style.transform = String(matrixOf(/** @type {SVGGraphicsElement} */ (node.parentNode)).inverse());
  const toOwn = matrixOf(node).inverse();
  const own = (/** @type {DOMRect} */ box) => transformed(box, toOwn);
  const labels = runsOf(new LineReader(lose).read(node)).map((lines) => labelOf(lines, own));
  const papers = papersIn(node).map(({ box, color }) => ({ box: own(box), color }));
  node.style.transform = transform;
  return { labels, papers };
}

class LineReader {
  /** @type {Line[]} */
  #lines = [];
  #range = document.createRange();
  /** What has come since the last word. */
  #gap = "";
  /** The bullet or number of a list's item, until the item's first word has come. */
  #marker = "";
  #lose;

  /** @param {(what: string) => void} lose */
  constructor(lose) {
    this.#lose = lose;
  }

  /** @param {Element} parent */
  read(parent) {
    for (const child of parent.childNodes) {
      if (child instanceof Text) this.#readText(child, parent);
      else if (child instanceof Element) this.#readElement(child);
    }
    return this.#lines;
  }

  /** @param {Element} element */
  #readElement(element) {
    const { display, visibility, opacity, listStyleType } = getComputedStyle(element);
    if (display === "none" || visibility !== "visible" || Number(opacity) === 0) {
      if (element.textContent?.trim()) this.#lose("hidden text");
      return;
    }
    const isBlock = element.localName === "br" || !display.startsWith("inline");
    if (isBlock) this.#gap = "\n";
    if (display === "list-item") {
      const number = [...(element.parentElement?.children ?? [])].indexOf(element) + 1;
      this.#marker = listStyleType === "decimal" ? `${number}. ` : "• ";
    }
    this.read(element);
    if (isBlock) this.#gap = "\n";
  }

  /** @param {Text} node @param {Element} owner */
  #readText(node, owner) {
    const { whiteSpace, fontSize } = getComputedStyle(owner);
    if (!Number.parseFloat(fontSize) && node.data.trim()) return this.#lose("hidden text");
    for (const { 0: piece, index } of node.data.matchAll(PIECES)) {
      if (!/^[ \t\n]/.test(piece)) {
        this.#range.setStart(node, index);
        this.#range.setEnd(node, index + piece.length);
        this.#add(piece, this.#range.getBoundingClientRect(), owner);
      } else if (!whiteSpace.startsWith("pre")) this.#gap ||= " ";
      else this.#gap = piece.includes("\n") ? "\n" : this.#gap || piece;
    }
  }

  /** @param {string} word @param {DOMRect} box @param {Element} owner */
  #add(word, box, owner) {
    const line = this.#lines.at(-1);
    const gap = this.#gap;
    this.#gap = "";
    const isBeside = line !== undefined && gap !== "\n" && box.top < line.box.bottom - box.height / 2;
    if (isBeside && !standsOut(owner, line.owner)) {
      line.text += gap + word;
      line.box = united([line.box, box]);
      return;
    }
    // The browser gives no box for a marker. It stands before the item, about a letter's height away.
    const indent = this.#marker ? box.height : 0;
    const whole = new DOMRect(box.x - indent, box.y, box.width + indent, box.height);
    this.#lines.push({ text: this.#marker + word, joint: gap, box: whole, owner, isApart: isBeside });
    this.#marker = "";
  }
}

/** Whether words would be hard to read in the colour of their neighbours. @param {Element} owner @param {Element} neighbour */
function standsOut(owner, neighbour) {
  const hasOwnColour = getComputedStyle(owner).color !== getComputedStyle(neighbour).color;
  return hasOwnColour && paperBehind(owner) !== paperBehind(neighbour);
}

/** @param {Element | null} element @returns {string} */
function paperBehind(element) {
  if (!(element instanceof HTMLElement)) return UNPAINTED;
  const { backgroundColor } = getComputedStyle(element);
  return backgroundColor === UNPAINTED ? paperBehind(element.parentElement) : backgroundColor;
}

/** A text on the board has one size, one colour and even lines. @param {Line[]} lines */
function runsOf(lines) {
  /** @type {Line[][]} */
  const runs = [];
  for (const line of lines) {
    const run = runs.at(-1);
    const above = run?.at(-1);
    if (run && above && continues(above, line)) run.push(line);
    else runs.push([line]);
  }
  return runs;
}

/** @param {Line} above @param {Line} line */
function continues(above, line) {
  if (above.isApart || line.isApart) return false;
  if (line.joint !== "\n") return true;
  const space = line.box.top - above.box.bottom;
  return Math.abs(space) < line.box.height / 2 && lookOf(above.owner) === lookOf(line.owner);
}

/** @param {Element} element */
function lookOf(element) {
  const { color, fontSize } = getComputedStyle(element);
  return `${color} ${fontSize} ${alignmentOf(element)}`;
}

/** @param {Element} element */
const alignmentOf = (element) => ALIGNMENTS.get(getComputedStyle(element).textAlign.replace(/^-\w+-/, "")) ?? "left";

/** @param {Line[]} lines @param {(box: DOMRect) => Box} own @returns {Label} */
function labelOf(lines, own) {
  const [first, ...others] = /** @type {[Line, ...Line[]]} */ (lines);
  const wraps = others.some(({ joint }) => joint !== "\n");
  let box = united(lines.map((line) => line.box));
  if (wraps) {
    // The text keeps the room in which it wraps, so that it still fits its shape after an edit.
    const room = blockAround(first.owner).getBoundingClientRect();
    box = united([box, new DOMRect(room.x, box.y, room.width, box.height)]);
  }
  const text = first.text + others.map((line) => line.joint + line.text).join("");
  const shown = lines.map((line) => line.text).join("\n");
  return { text, shown, box: own(box), owner: first.owner, align: alignmentOf(first.owner), wraps };
}

/** @param {Element} element @returns {Element} */
function blockAround(element) {
  const isInline = getComputedStyle(element).display === "inline";
  return isInline && element.parentElement ? blockAround(element.parentElement) : element;
}

/** A colour counts once, although draw.io repeats it on the inner elements. @param {Element} parent @param {string} [beneath]
 * @returns {{box: DOMRect, color: string}[]} */
function papersIn(parent, beneath = "") {
  return [...parent.children].flatMap((child) => {
    const { backgroundColor, visibility } = getComputedStyle(child);
    const isPainted = visibility === "visible" && ![UNPAINTED, beneath].includes(backgroundColor);
    const boxes = isPainted ? [...child.getClientRects()].filter(({ width, height }) => width && height) : [];
    const papers = boxes.map((box) => ({ box, color: backgroundColor }));
    return [...papers, ...papersIn(child, boxes.length ? backgroundColor : beneath)];
  });
}

/** @param {DOMRect[]} boxes */
function united(boxes) {
  const left = boxes.reduce((least, box) => Math.min(least, box.left), Infinity);
  const top = boxes.reduce((least, box) => Math.min(least, box.top), Infinity);
  const right = boxes.reduce((most, box) => Math.max(most, box.right), -Infinity);
  const bottom = boxes.reduce((most, box) => Math.max(most, box.bottom), -Infinity);
  return new DOMRect(left, top, right - left, bottom - top);
}

/** @param {DOMRect} box @param {DOMMatrix} matrix without a turn */
function transformed({ left, top, right, bottom }, matrix) {
  const corners = [new DOMPoint(left, top), new DOMPoint(right, bottom)].map((each) => each.matrixTransform(matrix));
  return united(corners.map(({ x, y }) => new DOMRect(x, y)));
}

/** @param {SVGGraphicsElement} element */
function matrixOf(element) {
  const { a, b, c, d, e, f } = element.getScreenCTM() ?? new DOMMatrix();
  return new DOMMatrix([a, b, c, d, e, f]);
}
