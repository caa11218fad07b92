// Copies the drawing out of an SVG file. Only listed elements, attributes and style properties are copied, so the copy can
// join the page for measuring: it runs no script and loads nothing. Whatever else could change the picture is reported.

import { svg } from "../../../assets/dom.js";
import { ImportError } from "../../client/board_file.js";
import { copyOfHtmlIn } from "./html_copy.js";
import { subpathsOf } from "./path.js";
import { Styles } from "./styles.js";
import { GEOMETRY, isLocal, PROPERTIES } from "./vocabulary.js";
import { allowed } from "./xml.js";

/** After `<use>` elements are expanded. */
export const ELEMENTS_MAX = 50_000;
const DEPTH_MAX = 100;
const KEPT = "svg g rect circle ellipse line polyline polygon path text tspan image foreignObject".split(" ");
const RENAMED = new Map(Object.entries({ a: "g", switch: "g", use: "g", symbol: "svg", textPath: "tspan" }));
const INVISIBLE = "defs symbol title desc metadata css marker mask clipPath pattern filter linearGradient radialGradient".split(" ");
const XHTML = "http://www.w3.org/1999/xhtml";
const TOOLTIPS = ["title", "desc"];
/** Comments and CDATA sections may contain what looks like a tag, and attribute values may contain ">". */
const MARKUP = /<!--[^]*?(?:-->|$)|<!\[CDATA\[[^]*?(?:\]\]>|$)|<\/?[\w:](?:[^<>"']|"[^<"]*"|'[^<']*')*>/g;
const ATTRIBUTE = /(\s)([\w:.-]+)(\s*=\s*(?:"[^"]*"|'[^']*'))/g;
const INKSCAPE_CONNECTIONS = ["inkscape:connection-start", "inkscape:connection-end"];

/** @param {string} tag */
const renamedTag = (tag) => tag.replace(/^(<\/?(?:\w+:)?)style(?=[\s/>])/, "$1css").replace(ATTRIBUTE, (_, space, name, value) => space + (name === "style" ? "css" : /^(on|css$)/.test(name) ? `no-${name}` : name) + value);

/** The child that a `<switch>` shows in this browser. draw.io's first child is HTML, and its second a shortened substitute. @param {Element} element */
function choiceOf({ children }) {
  const choice = [...children].find((child) => !INVISIBLE.includes(child.localName) && meetsConditions(child));
  return choice ? [choice] : [];
}

/** @param {Element} element */
function meetsConditions(element) {
  const extensions = element.getAttribute("requiredExtensions") ?? XHTML;
  const languages = element.getAttribute("systemLanguage")?.split(",");
  const primary = (/** @type {string} */ tag) => tag.trim().toLowerCase().split("-")[0];
  return extensions === XHTML && (!languages || languages.map(primary).includes(primary(navigator.language)));
}

/** A text on a path becomes a straight text that begins where the path does. @param {Element} span @param {Element | null} path */
function placeAtStart(span, path) {
  const start = subpathsOf(path?.getAttribute("d") ?? "")[0]?.[0];
  if (!start) return;
  span.setAttribute("x", String(start[0]));
  span.setAttribute("y", String(start[1]));
}

/** @param {string} text @param {(what: string) => void} lose @throws {ImportError} */
export function safeCopy(text, lose) {
  // The page's Content-Security-Policy also reports styles and handlers in a parsed document, so they get other names first.
  const renamed = allowed(text).trimStart().replace(MARKUP, (markup) => (markup[1] === "!" ? markup : renamedTag(markup)));
  const source = new DOMParser().parseFromString(renamed, "image/svg+xml");
  if (source.querySelector("parsererror") || source.documentElement.localName !== "svg") throw new ImportError("This file is not valid SVG.");
  const styles = new Styles(source, lose);
  let copied = 0;

  /** @param {number} depth */
  function count(depth) {
    copied += 1;
    if (copied > ELEMENTS_MAX || depth > DEPTH_MAX) throw new ImportError(`This SVG is too complex. The limits are ${ELEMENTS_MAX.toLocaleString("en")} elements and ${DEPTH_MAX} levels.`);
  }

  /** @param {Element} element @param {number} depth @returns {SVGElement[]} */
  function copy(element, depth) {
    count(depth);
    const { localName } = element;
    const name = localName === "a" && element.closest("text") ? "tspan" : (RENAMED.get(localName) ?? localName);
    if (!KEPT.includes(name)) {
      if (!element.prefix) lose(`<${localName.slice(0, 24)}> elements`);
      return [];
    }
    const made = svg(name);
    for (const { name: key, value } of element.attributes) if (GEOMETRY.includes(key) || (PROPERTIES.includes(key) && isLocal(value))) made.setAttribute(key, value);
    made.style.cssText = styles.copyOf(element, [...element.attributes].filter(({ name: key }) => !GEOMETRY.includes(key)));
    if (element.getAttribute("xml:space") === "preserve") made.style.whiteSpace = "pre";
    if (localName === "foreignObject" && element.querySelector("a[href], img")) lose("links and images inside texts");
    if (depth > 0 && [...element.children].some((child) => TOOLTIPS.includes(child.localName) && child.textContent?.trim())) lose("tooltips and descriptions");
    if (depth === 0 && element.getAttribute("content")?.includes("mxfile")) lose("connections and editing data of draw.io");
    if (INKSCAPE_CONNECTIONS.some((key) => element.hasAttribute(key))) lose("connections of Inkscape");
    const href = element.getAttribute("href") ?? element.getAttribute("xlink:href") ?? "";
    if (localName === "textPath") {
      lose("curves of texts");
      placeAtStart(made, source.getElementById(href.slice(1)));
    }
    if (localName === "a") made.dataset.link = href;
    if (localName === "image") made.dataset.href = href;
    else if (localName === "foreignObject") made.append(...copyOfHtmlIn(element, depth, { styles, lose, count }));
    else if (localName === "use") {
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

  const root = /** @type {SVGSVGElement} */ (copy(source.documentElement, 0)[0]);
  return { root, sheet: styles.sheetFor(root), source };
}
