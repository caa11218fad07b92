// Finds where a copied SVG shows something else than the board's objects will. The browser has laid out the copy.

/** @typedef {(what: string) => void} Lose */

/** A share of a viewport's size. Outlines and letters often stick out this far. */
const OVERHANG = 0.05;
const CLIPPING = "clipping, masks and filters";

/** Removes the letters that the file does not show, because the board would show them. @param {SVGTextElement} text @param {Lose} lose */
export function removeHiddenLetters(text, lose) {
  const owners = [text, ...text.querySelectorAll("tspan")];
  const hidden = owners.filter((owner) => !showsLetters(owner, text));
  for (const owner of hidden) {
    const pieces = [...owner.childNodes].filter((child) => child instanceof Text && child.data.trim());
    if (pieces.length) lose("hidden text");
    for (const piece of pieces) piece.remove();
  }
}

/** @param {Element} owner @param {Element} text */
function showsLetters(owner, text) {
  for (let each = owner; each !== text; each = each.parentElement ?? text) {
    const { display, opacity } = getComputedStyle(each);
    if (display === "none" || Number(opacity) === 0) return false;
  }
  const style = getComputedStyle(owner);
  const hasOutline = paints(style.stroke, style.strokeOpacity) && Number.parseFloat(style.strokeWidth) > 0;
  const hasInk = paints(style.fill, style.fillOpacity) || hasOutline;
  return hasInk && style.visibility === "visible" && Number.parseFloat(style.fontSize) > 0;
}

/** @param {string} paint a computed one @param {string} opacity */
function paints(paint, opacity) {
  const isTransparent = paint === "none" || /^rgba\(.*, 0\)$|\/ 0\)$/.test(paint);
  return !isTransparent && Number(opacity) > 0;
}

/** A line on the board has one place, one colour and one size. @param {SVGTextElement} text @param {Lose} lose */
export function reportLetters(text, lose) {
  const spans = [...text.querySelectorAll("tspan")];
  const hasLists = [text, ...spans].some(({ x, y, dx, dy }) =>
    [x, y, dx, dy].some(({ baseVal }) => baseVal.length > 1),
  );
  const inner = spans.filter((span) => !span.matches("[x], [y], [dy]") && span.previousSibling?.textContent?.trim());
  const hasGaps = inner.some(({ dx }) => dx.baseVal.length > 0 && dx.baseVal.getItem(0).valueInSpecifiedUnits !== 0);
  if (hasLists || hasGaps) lose("positions of single letters");
  if (inner.some((span) => lookOf(span) !== lookOf(span.parentElement ?? text))) lose("text formatting");
}

/** @param {Element} element */
function lookOf(element) {
  const { fill, fontSize } = getComputedStyle(element);
  return `${fill} ${fontSize}`;
}

/** Charts draw a part of an outline as one long dash. The board has only short, even dashes. @param {Element} node @param {Lose} lose */
export function reportDashes(node, lose) {
  const { strokeDasharray, stroke } = getComputedStyle(node);
  if (!(node instanceof SVGGeometryElement) || stroke === "none" || !/[1-9]/.test(strokeDasharray)) return;
  const lengths = strokeDasharray.split(/[ ,]+/).map(Number.parseFloat);
  const period = lengths.reduce((sum, length) => sum + length, 0) * (lengths.length % 2 ? 2 : 1);
  const isLong = strokeDasharray.includes("%") || period > node.getTotalLength() / 2;
  if (isLong) lose("lengths of dashes, as in a ring chart");
}

/** An `<svg>` inside the drawing cuts off what sticks out of it. @param {SVGSVGElement} inner @param {Lose} lose */
export function reportInnerClipping(inner, lose) {
  const matrix = inner.parentNode instanceof SVGGraphicsElement && inner.parentNode.getScreenCTM();
  if (!matrix || ["visible", "auto"].includes(getComputedStyle(inner).overflowX)) return;
  const left = inner.x.baseVal.value;
  const top = inner.y.baseVal.value;
  const width = inner.width.baseVal.value;
  const height = inner.height.baseVal.value;
  const { a, b, c, d, e, f } = matrix;
  const toViewport = new DOMMatrix([a, b, c, d, e, f]).inverse();
  const sticksOut = (/** @type {DOMPoint} */ { x, y }) =>
    Math.abs(x - left - width / 2) > width * (0.5 + OVERHANG) ||
    Math.abs(y - top - height / 2) > height * (0.5 + OVERHANG);
  const corners = [...inner.children].flatMap(cornersOnScreen);
  if (corners.some((corner) => sticksOut(toViewport.transformPoint(corner)))) lose(CLIPPING);
}

/** @param {Element} element */
function cornersOnScreen(element) {
  const matrix = element instanceof SVGGraphicsElement && element.getScreenCTM();
  if (!matrix) return [];
  const { x, y, width, height } = element.getBBox();
  if (!width && !height) return [];
  const corners = [new DOMPoint(x, y), new DOMPoint(x + width, y + height)];
  return corners.map((corner) => corner.matrixTransform(matrix));
}

/** The file does not show what lies beside its page, but the board does. @param {SVGSVGElement} root @param {Lose} lose */
export function reportObjectsOutside(root, lose) {
  const hasPage = root.hasAttribute("viewBox") || (root.hasAttribute("width") && root.hasAttribute("height"));
  if (!hasPage) return;
  const page = root.getBoundingClientRect();
  for (const element of root.querySelectorAll(":not(g, svg, tspan)")) {
    const { left, top, right, bottom, width, height } = element.getBoundingClientRect();
    const isOutside = right < page.left || left > page.right || bottom < page.top || top > page.bottom;
    if (isOutside && width + height > 0) lose("the page's edge, which hid objects that now show");
  }
}
