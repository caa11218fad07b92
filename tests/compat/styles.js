// Finds the properties, values, selectors and at-rules of a style sheet that a browser lacks.

import { findAll, generate, parse, walk } from "css-tree";
import { entryOf, gapsOf, partsOf } from "./support.js";

const PREFIX = /^-[a-z]+-/;
const UNITS = [
  { pattern: /^dv/, name: "viewport_percentage_units_dynamic" },
  { pattern: /^sv/, name: "viewport_percentage_units_small" },
  { pattern: /^lv/, name: "viewport_percentage_units_large" },
  { pattern: /^cq/, name: "container_query_length_units" },
];
/** Where MDN lists functions. */
const FUNCTIONS = ["", ".color", ".gradient", ".image", ".basic-shape", ".easing-function", ".transform-function"];

/** @param {string} source @returns {import("./support.js").Gap[]} Rules inside `@supports` are left out. */
export function styleGaps(source) {
  const gaps = [];
  const sheet = parse(source, { positions: true, parseCustomProperty: true });
  const replaced = replacedIn(sheet);
  walk(sheet, function (node) {
    if (node.type === "Atrule" && node.name === "supports") return walk.skip;
    if (node.type === "Declaration" && hasFallback(node, this.block, source)) return walk.skip;
    if (node.type === "Function" && replaced.has(placeOf(node, this))) return;
    const prefixes = node.type === "Declaration" ? prefixesOf(node, this.block) : [];
    gaps.push(...gapsOf(featuresOf(node, this), node.loc?.start.line ?? 1, prefixes));
  });
  return gaps;
}

/** @param {any} sheet @returns {Set<string>} Each place that `@supports not (name: call())` gives another value. */
function replacedIn(sheet) {
  const places = new Set();
  walk(sheet, function (node) {
    const condition = this.atrule?.name === "supports" && this.atrule.prelude;
    if (node.type !== "Declaration" || !this.rule || !condition || !generate(condition).startsWith("not")) return;
    for (const call of findAll(condition, (part) => part.type === "Function")) {
      places.add(placeOf(call, { rule: this.rule, declaration: node }));
    }
  });
  return places;
}

/** @param {any} call @param {any} around @returns {string} The selector, the property and the function. */
function placeOf(call, around) {
  const selector = around.rule ? generate(around.rule.prelude) : "";
  return `${selector} ${around.declaration?.property} ${call.name}`;
}

/** @param {string} selector A script's selector, or a part of one. @returns {string[]} */
export function selectorFeatures(selector) {
  return [...selector.matchAll(/:([a-z-]+)/g)].map((match) => `css.selectors.${match[1]}`);
}

/** @param {any} node @param {any} around css-tree's record of the nodes around it. @returns {string[]} */
function featuresOf(node, around) {
  const property = around.declaration?.property;
  switch (node.type) {
    case "Declaration":
      return [`css.properties.${node.property}`, `css.at-rules.${around.atrule?.name}.${node.property}`];
    case "Identifier":
      return [`css.properties.${property}.${node.name}`];
    case "Function":
      return [`css.properties.${property}.${node.name}`, ...functionFeatures(node)];
    case "Dimension":
      return [`css.types.length.${UNITS.find((unit) => unit.pattern.test(node.unit))?.name ?? node.unit}`];
    case "PseudoClassSelector":
    case "PseudoElementSelector":
      return [`css.selectors.${node.name}`];
    case "Nth":
      return node.selector ? ["css.selectors.nth-child.of_syntax"] : [];
    case "Rule":
    case "Raw":
      // css-tree leaves a nested rule without "&" unparsed.
      return around.rule && !around.declaration ? ["css.selectors.nesting"] : [];
    case "Atrule":
      return [`css.at-rules.${node.name}`, ...(around.rule ? ["css.selectors.nesting"] : [])];
    case "Feature":
      return [`css.at-rules.${node.kind}.${node.name}`];
    case "FeatureRange":
      return [`css.at-rules.${node.kind}.range_syntax`];
    default:
      return [];
  }
}

/** @param {any} call @returns {string[]} */
function functionFeatures(call) {
  const feature = FUNCTIONS.map((group) => `css.types${group}.${call.name}`).find(entryOf);
  if (!feature) return [];
  const isRelative = call.children.first?.name === "from" && partsOf(feature).includes("relative_syntax");
  return [isRelative ? `${feature}.relative_syntax` : feature];
}

/** @param {any} declaration @param {any} block @returns {string[]} The prefixes with which the block repeats it. */
function prefixesOf(declaration, block) {
  const properties = block?.children.toArray().map((sibling) => sibling.property ?? "") ?? [];
  const twins = properties.filter((property) => property.replace(PREFIX, "") === declaration.property);
  return twins.flatMap((property) => property.match(PREFIX) ?? []);
}

/**
 * Whether the declaration before this one sets the same property. A browser keeps that value if it cannot parse this one.
 * It does not keep it for a custom property or a value with `var()`, because it reads those later.
 * @param {any} declaration @param {any} block @param {string} source
 */
function hasFallback(declaration, block, source) {
  const text = source.slice(declaration.loc.start.offset, declaration.loc.end.offset);
  if (text.startsWith("--") || text.includes("var(")) return false;
  const siblings = block?.children.toArray() ?? [];
  return siblings[siblings.indexOf(declaration) - 1]?.property === declaration.property;
}
