// Wraps and aligns text, in board units.

export const LINE_HEIGHT = 1.3;
/** The margin inside a note, in heights of its letters. */
const NOTE_MARGIN = 0.8;

/** @typedef {import("../core/types.d.ts").Text} Text */
/** @typedef {(text: string, size: number) => number} Measure the width of a line in letters of that height */
/** How a line stands: its left edge, and the direction it is read in. @typedef {{x: number, direction: "ltr" | "rtl"}} Place */
/** @typedef {{lines: string[], places: Place[], width: number, height: number, margin: number}} Layout */

/** Hebrew, Arabic and their neighbours: letters that are read from the right. */
const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;

/**
 * @param {Text & {align?: unknown}} text @param {number} size the height of its letters, as restyled
 * @param {Measure} measure
 * @returns {Layout}
 */
export function layoutOf({ text, form, width, align }, size, measure) {
  const margin = form === "note" ? NOTE_MARGIN * size : 0;
  const room = width ? Math.max(width - 2 * margin, size) : Infinity;
  /** @type {string[]} */
  const lines = [];
  /** @type {Place["direction"][]} */
  const directions = [];
  for (const paragraph of text.split("\n")) {
    const direction = directionOf(paragraph);
    for (const line of wrapped(paragraph, room, size, measure)) {
      lines.push(line);
      directions.push(direction);
    }
  }
  const widest = Math.max(size / 2, ...lines.map((line) => measure(line, size)));
  const height = lines.length * size * LINE_HEIGHT + 2 * margin;
  const right = (width || widest) - margin;
  const places = directions.map((direction, at) => {
    const left = right - measure(lines[at] ?? "", size);
    return { direction, x: align === "center" ? (margin + left) / 2 : direction === "ltr" && align !== "right" ? margin : left };
  });
  return { lines, places, margin, width: width || widest, height: form === "note" ? Math.max(height, width) : height };
}

/** The direction of a paragraph is that of its first letter (Unicode Standard Annex 9, P2). @param {string} paragraph */
const directionOf = (paragraph) => (RIGHT_TO_LEFT.test(paragraph.match(/\p{L}/u)?.[0] ?? "") ? "rtl" : "ltr");

/** @param {string} line @param {number} room @param {number} size @param {Measure} measure */
function wrapped(line, room, size, measure) {
  if (room === Infinity || measure(line, size) <= room) return [line];
  const lines = [];
  let current = "";
  for (const word of line.split(/(?<=\s)/)) {
    let rest = word;
    if (current && measure((current + rest).trimEnd(), size) > room) {
      lines.push(current.trimEnd());
      current = "";
    }
    // A word longer than a line is cut.
    while (measure(rest.trimEnd(), size) > room && [...rest].length > 1) {
      const letters = [...rest];
      let fits = letters.length;
      while (fits > 1 && measure(letters.slice(0, fits).join(""), size) > room) fits -= 1;
      lines.push(letters.slice(0, fits).join(""));
      rest = letters.slice(fits).join("");
    }
    current += rest;
  }
  return [...lines, current.trimEnd()];
}

/** @type {OffscreenCanvasRenderingContext2D | null} */
let ruler = null;
/** @type {Map<string, number>} */
const widths = new Map();
const WIDTHS_MAX = 5000;
const RULER_PX = 64;

/** The widths of the browser's letters; called again when others have come. @param {string} family as of CSS @returns {Measure} */
export function measureIn(family) {
  widths.clear();
  return (text, size) => {
    let width = widths.get(text);
    if (width === undefined) {
      ruler ??= new OffscreenCanvas(1, 1).getContext("2d");
      if (!ruler) return text.length * size * 0.55;
      ruler.font = `${RULER_PX}px ${family}`;
      width = ruler.measureText(text).width / RULER_PX;
      if (widths.size > WIDTHS_MAX) widths.clear();
      widths.set(text, width);
    }
    return width * size;
  };
}
