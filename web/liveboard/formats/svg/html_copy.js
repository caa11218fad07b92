// Copies the HTML inside an SVG, in which draw.io and Mermaid write their labels. The copy has only listed elements,
// attributes and properties, so it runs no script and loads nothing. The browser lays it out as it does the file.

/** @typedef {{styles: import("./styles.js").Styles, lose: (what: string) => void, count: (depth: number) => void}} Context */

/** The copy of the SVG reports links and images itself. */
const PLAIN = "br div p li tr h1 h2 h3 html body span label ul table tbody a img".split(" ");
const FORMATTING = ["b", "strong", "i", "em", "font", "code", "small"];
/** These take part in the layout, and the board cannot show what else they mean. */
const LAID_OUT = "ol td th thead hr pre sub sup u s strike center blockquote h4 h5 h6".split(" ");
const RENAMED = new Map(Object.entries({ html: "div", body: "div", a: "span", img: "span", label: "span" }));
const WITHOUT_WORDS = ["css", "script", "head", "template", "title"];
const ATTRIBUTES = "id class hidden dir align valign color face size width colspan rowspan cellpadding".split(" ");

/** @param {Element} parent @param {number} depth @param {Context} context @returns {(Node | string)[]} */
export function copyOfHtmlIn(parent, depth, context) {
  return [...parent.childNodes].flatMap((child) => {
    if (child instanceof Text) return /** @type {Node | string} */ (child.data);
    if (!(child instanceof Element) || WITHOUT_WORDS.includes(child.localName)) return [];
    return copyOf(child, depth + 1, context);
  });
}

/** @param {Element} element @param {number} depth @param {Context} context */
function copyOf(element, depth, context) {
  context.count(depth);
  const { localName } = element;
  if (FORMATTING.includes(localName)) context.lose("text formatting");
  else if (!PLAIN.includes(localName)) context.lose(`the effect of <${localName.slice(0, 24)}> on text`);
  const isKnown = [PLAIN, FORMATTING, LAID_OUT].some((names) => names.includes(localName));
  const made = document.createElement(isKnown ? (RENAMED.get(localName) ?? localName) : "span");
  for (const { name, value } of element.attributes) {
    if (ATTRIBUTES.includes(name)) made.setAttribute(name, value);
  }
  made.style.cssText = context.styles.layoutOf(element);
  made.append(...copyOfHtmlIn(element, depth, context));
  return made;
}
