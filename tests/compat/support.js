// The oldest supported browsers, as the manual names them, and what MDN's compatibility data says about them.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

/** @typedef {{ name: string, id: string, version: string }} Browser `id` is MDN's key. */
/** @typedef {{ feature: string, line: number, browsers: Browser[] }} Gap A use of a feature that these browsers lack. */

export const MANUAL = "docs/operating/browsers.md";
const mdn = createRequire(import.meta.url)("@mdn/browser-compat-data");
export const OLDEST = oldestBrowsers();

/** @returns {Browser[]} The rows of the manual's table. Each row starts with MDN's name of a browser and a version. */
function oldestBrowsers() {
  const manual = readFileSync(new URL(`../../${MANUAL}`, import.meta.url), "utf8");
  const rows = [...manual.matchAll(/^\| (?<name>[^|]+) \| (?<version>[\d.]+) \|/gm)];
  if (rows.length === 0) throw new Error(`${MANUAL} has no table of browsers.`);
  return rows.map((row) => {
    const { name, version } = row.groups;
    const id = Object.keys(mdn.browsers).find((key) => mdn.browsers[key].name === name);
    if (!mdn.browsers[id]?.releases[version]) throw new Error(`${MANUAL}: MDN knows no ${name} ${version}.`);
    return { name, id, version };
  });
}

/** @param {string} feature A path such as "api.Element.checkVisibility". @returns {any} MDN's entry, or undefined. */
export function entryOf(feature) {
  let entry = mdn;
  for (const key of feature.split(".")) {
    if (!Object.hasOwn(entry, key)) return undefined;
    entry = entry[key];
  }
  return entry;
}

/** @param {string} feature @returns {string[]} The names of the feature's members, values or options. */
export function partsOf(feature) {
  return Object.keys(entryOf(feature) ?? {}).filter((key) => key !== "__compat");
}

/**
 * The oldest browsers that lack a feature. A feature that MDN does not list is lacking nowhere.
 * @param {string} feature
 * @param {string[]} prefixes The vendors' prefixes with which the code also uses the feature.
 * @returns {Browser[]}
 */
export function lacking(feature, prefixes = []) {
  const support = entryOf(feature)?.__compat?.support;
  if (!support) return [];
  return OLDEST.filter((browser) => {
    const statements = [support[browser.id]].flat();
    const usable = statements.filter((statement) => !statement.prefix || prefixes.includes(statement.prefix));
    return !usable.some((statement) => covers(statement, browser.version));
  });
}

/** @param {any} statement One of MDN's statements of support. @param {string} version */
function covers(statement, version) {
  if (statement.flags || statement.alternative_name) return false;
  if (!statement.version_added || isBefore(version, statement.version_added)) return false;
  return !statement.version_removed || isBefore(version, statement.version_removed);
}

/** @param {string} version @param {string} other MDN also writes "≤15" and "preview". */
function isBefore(version, other) {
  return version.localeCompare(other.replace("≤", ""), "en", { numeric: true }) < 0;
}

/** @param {string[]} features @param {number} line @param {string[]} [prefixes] @returns {Gap[]} */
export function gapsOf(features, line, prefixes) {
  const uses = features.map((feature) => ({ feature, line, browsers: lacking(feature, prefixes) }));
  return uses.filter((use) => use.browsers.length > 0);
}

/** @param {string} text @param {number} offset */
export function lineAt(text, offset) {
  return text.slice(0, offset).split("\n").length;
}
