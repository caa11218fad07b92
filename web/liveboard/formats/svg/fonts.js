// Puts the board's fonts into an SVG. Inside an <img>, an SVG can load no other file.

import { toBase64 } from "../../client/board_file.js";
import { wordsOf } from "../../client/links.js";
import { authorOf } from "../../geometry/labels.js";
import { FAMILY, FILES } from "../../render/fonts.js";

/** A style element for each font that the marks use. @param {import("../../core/types.d.ts").Shown[]} marks */
export async function fontElements(marks) {
  const text = marks.map((shown) => wordsOf(shown) + authorOf(shown)).join("");
  const elements = Object.entries(FILES).map(async ([file, ranges]) => {
    const letters = ranges.replace(/U\+|, /g, " ").replace(/ *(\w+)/g, "\\u{$1}");
    if (!new RegExp(`[${letters}]`, "u").test(text)) return "";
    const response = await fetch(file);
    if (!response.ok) throw new Error(`${file} is ${response.status}`);
    const url = `data:font/woff2;base64,${toBase64(new Uint8Array(await response.arrayBuffer()))}`;
    return `<style>@font-face{font-family:"${FAMILY}";unicode-range:${ranges};src:url(${url})}</style>\n`;
  });
  return (await Promise.all(elements)).join("");
}
