// Finds syntax that a browser cannot parse. esbuild rewrites such syntax for that browser, or refuses it.

import { transformSync } from "esbuild";
import { OLDEST } from "./support.js";

/** @typedef {import("./support.js").Browser} Browser */

/** esbuild's names for MDN's browsers, where they differ. */
const TARGETS = { safari_ios: "ios", chrome_android: "chrome", firefox_android: "firefox" };
/** esbuild counts `\p{…}` as missing until a browser has the newest version of Unicode. All have had it since 2020. */
const SUPPORTED = { "regexp-unicode-property-escapes": true };

/** @param {string} source @returns {import("./support.js").Gap[]} The first use of new syntax, if there is one. */
export function syntaxGaps(source) {
  const change = firstChange(source, OLDEST.map(targetOf));
  if (!change) return [];
  const browsers = OLDEST.filter((browser) => firstChange(source, [targetOf(browser)]));
  const line = source.split("\n").findIndex((text) => text.includes(change)) + 1;
  return [{ feature: `the syntax of \`${change}\``, line: Math.max(line, 1), browsers }];
}

/**
 * Safari before 27 fails if two imports wait for one module that has a top-level `await` (WebKit's bug 242740).
 * A page's entry script may use it, because nothing imports that script.
 * @param {string} source @returns {import("./support.js").Gap[]}
 */
export function awaitGaps(source) {
  if (!/^export /m.test(source) || !source.includes("await")) return [];
  try {
    transformSync(source, { supported: { "top-level-await": false } });
    return [];
  } catch (error) {
    const browsers = OLDEST.filter((browser) => browser.id.startsWith("safari"));
    return [{ feature: "top-level await in an imported module", line: error.errors[0].location.line, browsers }];
  }
}

/** @param {Browser} browser */
function targetOf(browser) {
  return (TARGETS[browser.id] ?? browser.id) + browser.version;
}

/** @param {string} source @param {string[]} target @returns {string | undefined} The first line that would change. */
function firstChange(source, target) {
  const written = transformSync(source, { target: "esnext" }).code;
  let rewritten;
  try {
    rewritten = transformSync(source, { target, supported: SUPPORTED }).code;
  } catch (error) {
    return error.errors[0].location.lineText.trim();
  }
  if (rewritten === written) return undefined;
  const kept = new Set(rewritten.split("\n"));
  const changed = written.split("\n").find((line) => !kept.has(line));
  return (changed ?? written).trim();
}
