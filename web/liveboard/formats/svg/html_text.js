// Reads the words of the HTML inside an SVG, and reports the elements that mean more than their words.

/** @typedef {{styles: import("./styles.js").Styles, lose: (what: string) => void}} Context */

const DEPTH_MAX = 100;
const BLOCKS = ["br", "div", "p", "li", "tr", "h1", "h2", "h3"];
/** The copy reports links and images itself. */
const PLAIN = [...BLOCKS, "foreignObject", "html", "body", "span", "label", "ul", "table", "tbody", "a", "img"];
const FORMATTING = ["b", "strong", "i", "em", "font", "code", "small"];
const WITHOUT_WORDS = ["css", "script", "head", "template"];

/** The visible text, with a line for each block. @param {Element} element @param {Context} context */
export function linesIn(element, context) {
  return plainText(element, 0, context)
    .replace(/ *\n[ \n]*/g, "\n")
    .trim();
}

/** @param {Node} node @param {number} depth @param {Context} context @returns {string} */
function plainText(node, depth, context) {
  if (node instanceof Text) return node.data.replace(/[ \t\n]+/g, " ");
  if (!(node instanceof Element) || WITHOUT_WORDS.includes(node.localName)) return "";
  const { localName } = node;
  if (depth > DEPTH_MAX || (depth > 0 && context.styles.isHidden(node))) {
    if (node.textContent?.trim()) context.lose("hidden text");
    return "";
  }
  if (FORMATTING.includes(localName)) context.lose("text formatting");
  else if (!PLAIN.includes(localName)) context.lose(`the effect of <${localName.slice(0, 24)}> on text`);
  const text = [...node.childNodes].map((child) => plainText(child, depth + 1, context)).join("");
  return BLOCKS.includes(localName) ? `\n${text}\n` : text;
}
