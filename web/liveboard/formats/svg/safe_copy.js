// Copies the drawing out of an SVG file. Only listed elements, attributes and style properties are copied, so the copy can
// join the page for measuring: it runs no script and loads nothing.

import { svg } from "../../../assets/dom.js";
import { ImportError } from "../../client/board_file.js";
import { allowed } from "./xml.js";

/** After `<use>` elements are expanded. */
export const ELEMENTS_MAX = 50_000;
const DEPTH_MAX = 100;
const KEPT = "svg g rect circle ellipse line polyline polygon path text tspan image".split(" ");
const RENAMED = new Map(Object.entries({ a: "g", switch: "g", use: "g", symbol: "svg", foreignObject: "rect", textPath: "tspan" }));
const INVISIBLE = "defs symbol title desc metadata css marker mask clipPath pattern filter linearGradient radialGradient".split(" ");
const TOOLTIPS = ["title", "desc"];
const GEOMETRY = "id class x y dx dy x1 y1 x2 y2 cx cy r rx ry width height d points transform viewBox preserveAspectRatio textLength lengthAdjust data-liveboard".split(" ");
const PROPERTIES = [
  "fill", "fill-rule", "fill-opacity", "stroke", "stroke-width", "stroke-opacity", "stroke-dasharray", "opacity", "color", "display", "visibility",
  "font-size", "text-anchor", "dominant-baseline", "marker-start", "marker-mid", "marker-end", "transform", "transform-origin", "clip-path", "mask-image", "filter",
  "direction", "unicode-bidi", "white-space", "background-color",
];
/** Comments and CDATA sections may contain what looks like a tag, and attribute values may contain ">". */
const MARKUP = /<!--[^]*?(?:-->|$)|<!\[CDATA\[[^]*?(?:\]\]>|$)|<\/?[\w:](?:[^<>"']|"[^<"]*"|'[^<']*')*>/g;
const ATTRIBUTE = /(\s)([\w:.-]+)(\s*=\s*(?:"[^"]*"|'[^']*'))/g;
const INKSCAPE_CONNECTIONS = ["inkscape:connection-start", "inkscape:connection-end"];
const BLOCKS = ["br", "div", "p", "li", "tr", "h1", "h2", "h3"];

/** A value may refer only to something in the file itself. @param {string} value */
const isLocal = (value) => /^url\(["']?#[\w.:-]+["']?\)$/.test(value) || !/url|image|src|var|attr|\\/i.test(value);

/** @param {CSSStyleDeclaration} style */
const declarations = (style) => PROPERTIES.map((name) => [name, style.getPropertyValue(name)]).flatMap(([name, value]) => (value && isLocal(value) ? `${name}:${value};` : [])).join("");

/** @param {string} tag */
const renamedTag = (tag) => tag.replace(/^(<\/?(?:\w+:)?)style(?=[\s/>])/, "$1css").replace(ATTRIBUTE, (_, space, name, value) => space + (name === "style" ? "css" : /^(on|css$)/.test(name) ? `no-${name}` : name) + value);

/** The text of HTML, with a line for each block. @param {Node} node @param {number} depth @returns {string} */
function plainText(node, depth) {
  if (node instanceof Text) return node.data.replace(/[ \t\n]+/g, " ");
  if (!(node instanceof Element) || node.localName === "css" || depth > DEPTH_MAX) return "";
  const text = [...node.childNodes].map((child) => plainText(child, depth + 1)).join("");
  return BLOCKS.includes(node.localName) ? `\n${text}\n` : text;
}

/** @param {Element} element @param {number} depth */
const linesIn = (element, depth) => plainText(element, depth).replace(/ *\n[ \n]*/g, "\n").trim();

/** draw.io cuts the text that stands in for a label in HTML. It has the place, and the HTML has the words. @param {Element} text */
const isFallback = ({ parentElement, previousElementSibling, textContent }) =>
  parentElement?.localName === "switch" && previousElementSibling?.localName === "foreignObject" && Boolean(textContent?.endsWith("..."));

/** The child that a `<switch>` shows here. HTML counts only if nothing stands in for it. @param {Element} element */
function choiceOf({ children }) {
  const visible = [...children].filter((child) => !INVISIBLE.includes(child.localName));
  const choice = visible.find((child) => child.localName !== "foreignObject") ?? visible[0];
  return choice ? [choice] : [];
}

/** @param {string} text @param {(what: string) => void} lose @throws {ImportError} */
export function safeCopy(text, lose) {
  // The page's Content-Security-Policy also reports styles and handlers in a parsed document, so they get other names first.
  const renamed = allowed(text).trimStart().replace(MARKUP, (markup) => (markup[1] === "!" ? markup : renamedTag(markup)));
  const source = new DOMParser().parseFromString(renamed, "image/svg+xml");
  if (source.querySelector("parsererror") || source.documentElement.localName !== "svg") throw new ImportError("This file is not valid SVG.");
  const { style: scratch } = svg("g");
  let count = 0;

  /** @param {Element} element @param {number} depth @returns {SVGElement[]} */
  function copy(element, depth) {
    count += 1;
    if (count > ELEMENTS_MAX || depth > DEPTH_MAX) throw new ImportError(`This SVG is too complex. The limits are ${ELEMENTS_MAX.toLocaleString("en")} elements and ${DEPTH_MAX} levels.`);
    const { localName } = element;
    const name = localName === "a" && element.closest("text") ? "tspan" : (RENAMED.get(localName) ?? localName);
    if (!KEPT.includes(name)) {
      if (!element.prefix) lose(`<${localName.slice(0, 24)}> elements`);
      return [];
    }
    const made = svg(name);
    for (const { name: key, value } of element.attributes) if (GEOMETRY.includes(key) || (PROPERTIES.includes(key) && isLocal(value))) made.setAttribute(key, value);
    scratch.cssText = element.getAttribute("css") ?? "";
    made.style.cssText = declarations(scratch);
    if (element.getAttribute("xml:space") === "preserve") made.style.whiteSpace = "pre";
    if (element.hasAttribute("mask")) lose("clipping, masks and filters");
    if (localName === "textPath") lose("curves of texts");
    if (localName === "foreignObject" && element.querySelector("a[href], img")) lose("links and images inside texts");
    if (depth > 0 && [...element.children].some((child) => TOOLTIPS.includes(child.localName) && child.textContent?.trim())) lose("tooltips and descriptions");
    if (depth === 0 && element.getAttribute("content")?.includes("mxfile")) lose("connections and editing data of draw.io");
    if (INKSCAPE_CONNECTIONS.some((key) => element.hasAttribute(key))) lose("connections of Inkscape");
    const href = element.getAttribute("href") ?? element.getAttribute("xlink:href") ?? "";
    if (localName === "a") made.dataset.link = href;
    if (localName === "image") made.dataset.href = href;
    else if (localName === "foreignObject") made.dataset.text = linesIn(element, depth);
    else if (localName === "text" && isFallback(element)) {
      made.append(linesIn(/** @type {Element} */ (element.previousElementSibling), depth));
      made.style.whiteSpace = "pre";
    } else if (localName === "use") {
      const used = source.getElementById(href.slice(1));
      const copies = used ? copy(used, depth + 1) : [];
      if (!used) lose("references to other files");
      for (const key of ["width", "height"]) if (element.hasAttribute(key) && copies[0]?.localName === "svg") copies[0].setAttribute(key, element.getAttribute(key) ?? "");
      made.append(svg("g", { transform: `translate(${["x", "y"].map((key) => Number.parseFloat(element.getAttribute(key) ?? "") || 0)})` }, ...copies));
    } else {
      const children = localName === "switch" ? choiceOf(element) : element.childNodes;
      for (const child of children) {
        if (child instanceof Text) made.append(child.data);
        else if (child instanceof Element && !INVISIBLE.includes(child.localName)) made.append(...copy(child, depth + 1));
      }
    }
    return [made];
  }

  const sheet = new CSSStyleSheet();
  sheet.replaceSync([...source.querySelectorAll("css")].map(({ textContent }) => textContent).join("\n"));
  sheet.replaceSync([...sheet.cssRules].map((rule) => (rule instanceof CSSStyleRule ? `${rule.selectorText}{${declarations(rule.style)}}` : "")).join(""));
  return { root: /** @type {SVGSVGElement} */ (copy(source.documentElement, 0)[0]), sheet, source };
}
