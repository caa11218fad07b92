// Copies the understood properties of an SVG's styles, and reports the others.

import { svg } from "../../../assets/dom.js";
import { HTML_PROPERTIES, isLocal, PROPERTIES, Uncopied } from "./vocabulary.js";

/** The size of the whole drawing in its page is no part of the drawing. */
const SIZES = ["width", "height"];
const UNREAD_RULES = "conditional and imported styles";

/** An argument of a CSS function, with brackets up to two levels deep. */
const ARGUMENT = String.raw`(?:[^(),]|\((?:[^()]|\([^()]*\))*\))*`;
const LIGHT_DARK = new RegExp(String.raw`light-dark\((${ARGUMENT}),${ARGUMENT}\)`, "g");
const VARIABLE = new RegExp(String.raw`var\(\s*(--[\w-]+)\s*,(${ARGUMENT})\)`, "g");

/** @param {CSSStyleDeclaration} style @param {string[]} [names] */
function declarations(style, names = PROPERTIES) {
  const copied = names.map((name) => ({ name, value: style.getPropertyValue(name) }));
  return copied.map(({ name, value }) => (value && isLocal(value) ? `${name}:${value};` : "")).join("");
}

/** @param {CSSStyleDeclaration} style @param {boolean} isOfRoot */
function settingsIn(style, isOfRoot) {
  const names = [...style].filter((name) => !(isOfRoot && SIZES.includes(name)));
  return names.map((name) => ({ name, value: style.getPropertyValue(name) }));
}

/** A selector with a namespace prefix works only in its own style sheet. @param {ParentNode} parent @param {string} selector */
function matchesIn(parent, selector) {
  try {
    return [...parent.querySelectorAll(selector)];
  } catch (error) {
    if (error instanceof DOMException) return [];
    throw error;
  }
}

/** The styles of one file, whose `style` elements and attributes are called `css`. */
export class Styles {
  #source;
  #lose;
  #uncopied;
  /** The variables that the file defines. */
  #variables;
  #rules;
  #scratch = svg("g").style;
  /** @type {Set<Element>} */
  #copied = new Set();

  /** @param {Document} source @param {(what: string) => void} lose */
  constructor(source, lose) {
    this.#source = source;
    this.#lose = lose;
    this.#uncopied = new Uncopied(lose);
    const text = [...source.querySelectorAll("css")].map(({ textContent }) => textContent).join("\n");
    const inline = [...source.querySelectorAll("[css]")].map((element) => element.getAttribute("css"));
    this.#variables = new Set([text, ...inline].join(";").match(/(?<![\w-])--[\w-]+(?=\s*:)/g));
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(this.#resolved(text));
    const rules = [...sheet.cssRules];
    this.#rules = rules.filter((rule) => rule instanceof CSSStyleRule);
    const hasInnerRules = rules.some((rule) => !(rule instanceof CSSKeyframesRule) && Object(rule).cssRules?.length);
    if (hasInnerRules || text.includes("@import")) lose(UNREAD_RULES);
  }

  /** The inline style for an element's copy. @param {Element} element @param {Attr[]} attributes that may be properties */
  copyOf(element, attributes) {
    const style = this.#inlineOf(element);
    const isRoot = element === this.#source.documentElement;
    this.#uncopied.report([...attributes, ...settingsIn(style, isRoot)]);
    this.#copied.add(element);
    return declarations(style);
  }

  /** The inline style for the copy of an HTML element. @param {Element} element */
  layoutOf(element) {
    return declarations(this.#inlineOf(element), HTML_PROPERTIES);
  }

  /** The style sheet for the finished copy. @param {Element} root of the copy */
  sheetFor(root) {
    const parent = document.createDocumentFragment();
    parent.append(root);
    for (const rule of this.#rules) this.#check(rule, parent);
    const sheet = new CSSStyleSheet();
    const copies = this.#rules.flatMap(({ selectorText, style }) => [
      `${selectorText}{${declarations(style)}}`,
      `:where(foreignObject) :is(${selectorText}){${declarations(style, HTML_PROPERTIES)}}`,
    ]);
    sheet.replaceSync(copies.join(""));
    return sheet;
  }

  /** @param {CSSStyleRule} rule @param {ParentNode} parent of the copy */
  #check({ selectorText, style }, parent) {
    const styled = matchesIn(this.#source, selectorText).filter((element) => this.#copied.has(element));
    if (!styled.length) return;
    const isOfRoot = styled.every((element) => element === this.#source.documentElement);
    this.#uncopied.report(settingsIn(style, isOfRoot));
    // The copy has other names for some elements, and fewer attributes.
    if (declarations(style) && !matchesIn(parent, selectorText).length)
      this.#lose("style rules with special selectors");
  }

  /** Takes the light colours, because the board is light, and the default of each variable that the file does not define. @param {string} css */
  #resolved(css) {
    const light = css.replace(LIGHT_DARK, "$1");
    return light.replace(VARIABLE, (whole, name, fallback) => (this.#variables.has(name) ? whole : fallback));
  }

  /** @param {Element} element */
  #inlineOf(element) {
    this.#scratch.cssText = this.#resolved(element.getAttribute("css") ?? "");
    return this.#scratch;
  }
}
