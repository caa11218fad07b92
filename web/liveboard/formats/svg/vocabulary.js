// Lists the attributes and style properties that the SVG import understands. Every other one is reported.

/** These attributes are copied. */
export const GEOMETRY = words(`
  id class x y dx dy x1 y1 x2 y2 cx cy r rx ry width height d points transform viewBox preserveAspectRatio
  textLength lengthAdjust data-liveboard`);

/** These properties are copied, from attributes and from styles. */
export const PROPERTIES = words(`
  fill fill-rule fill-opacity stroke stroke-width stroke-opacity stroke-dasharray opacity color display visibility
  font-size text-anchor dominant-baseline marker-start marker-mid marker-end transform transform-origin clip-path
  mask-image filter direction unicode-bidi white-space background-color overflow`);

/** These properties of HTML are copied, because they decide where its words stand and whether they show. */
export const HTML_PROPERTIES = words(`
  display visibility opacity color background-color font-size font-family font-weight font-style line-height
  letter-spacing text-align vertical-align white-space overflow-wrap word-break direction box-sizing position top left
  width height max-width max-height min-width min-height align-items justify-content flex-direction border-spacing
  margin-top margin-right margin-bottom margin-left padding-top padding-right padding-bottom padding-left`);

/** The copy reads these attributes itself. Browsers list a copied shorthand under the names of its parts. */
const READ_ELSEWHERE = oneOf(
  "css href content systemLanguage white-space-.* text-wrap.* overflow-[xy] transform-origin-[xyz]",
);

/** These names change nothing in a still picture, or only together with a name that is reported. */
const WITHOUT_EFFECT = oneOf(`
  .*:.* xmlns version baseProfile lang role tabindex focusable target rel required(Features|Extensions) zoomAndPan
  content(Script|Style)Type aria-.* data-.* no-.* -.* cursor pointer-events user-select .*-rendering color-.*
  enable-background isolation stop-.* flood-.* lighting-color clip-rule mask-.* text-decoration-(color|style|thickness)
  background.* (margin|padding|border|outline|transition|min|max)(-.*)? position top left z-index box-sizing
  text-align line-height stroke-miterlimit host agent modified etag`);

/** With such a value, a property does what it does when it is absent. */
const NEUTRAL = oneOf("normal none auto initial inherit unset 0(px|em|%)? baseline lr lr-tb horizontal-tb mixed");

/** What an SVG file of Liveboard says, and the board does anyway. */
const AS_ON_THE_BOARD = /^(stroke-line(cap|join):round$|font-family:["']?Quartet Board)/;

/** The report's words for the names that people meet often. */
const DESCRIPTIONS = [
  { names: oneOf("baseline-shift"), words: "raising and lowering of letters, as in 10³" },
  { names: oneOf("text-decoration(-line)?"), words: "lines under or through text" },
  { names: oneOf("clip-path mask filter"), words: "clipping, masks and filters" },
  { names: oneOf("animation.*"), words: "animations" },
  { names: oneOf("font-family"), words: "fonts" },
  { names: oneOf("font(?!-size$).* (letter|word)-spacing alignment-baseline"), words: "text formatting" },
  { names: oneOf("stroke-line(cap|join) paint-order"), words: "ends and corners of outlines" },
];

const NAMES_MAX = 12;
const NAME_LETTERS_MAX = 32;

/** @param {string} list */
function words(list) {
  return list.trim().split(/\s+/);
}

/** @param {string} patterns separated by white space */
function oneOf(patterns) {
  return new RegExp(`^(${words(patterns).join("|")})$`);
}

/** A value may refer only to something in the file itself. @param {string} value */
export const isLocal = (value) =>
  /^url\(["']?#[\w.:-]+["']?\)$/.test(value) || !/url|image|src|var|attr|\\/i.test(value);

/** Reports the attributes and properties of one file that the import does not copy. */
export class Uncopied {
  #lose;
  /** @type {Set<string>} */
  #named = new Set();

  /** @param {(what: string) => void} lose */
  constructor(lose) {
    this.#lose = lose;
  }

  /** Each kind of loss counts once per call. @param {{name: string, value: string}[]} settings of one element or rule */
  report(settings) {
    const lost = settings.filter(({ name, value }) => isLost(name, value.trim()));
    const descriptions = new Set(lost.map(({ name }) => this.#describe(name)));
    for (const description of descriptions) this.#lose(description);
  }

  /** @param {string} name */
  #describe(name) {
    const known = DESCRIPTIONS.find(({ names }) => names.test(name));
    if (known) return known.words;
    if (this.#named.size < NAMES_MAX) this.#named.add(name);
    if (!this.#named.has(name)) return "further SVG properties";
    const which = PROPERTIES.includes(name) ? "variables and outside references in the" : "the";
    return `${which} SVG property “${name.slice(0, NAME_LETTERS_MAX)}”`;
  }
}

/** @param {string} name @param {string} value */
function isLost(name, value) {
  if (PROPERTIES.includes(name)) return !isLocal(value);
  if (READ_ELSEWHERE.test(name) || WITHOUT_EFFECT.test(name)) return false;
  return !NEUTRAL.test(value) && !AS_ON_THE_BOARD.test(`${name}:${value}`);
}
