// The board as an SVG: the same shapes that the canvas is drawn from. No browser needed.

import { extraStyle } from "../client/attachments.js";
import { toBase64 } from "../client/board_file.js";
import { linkOf } from "../client/links.js";
import { alphaOf, edgeOf, hexOf } from "../render/colours.js";
import { layoutOf, LINE_HEIGHT } from "../geometry/text_layout.js";
import { middleOf, rotationOf, upright } from "../geometry/boxes.js";
import { authorOf, labelOf } from "../geometry/labels.js";
import { dashOf, NOTE_EDGE, trace } from "../render/painter.js";
import { escaped, escapedJson } from "./svg/xml.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */

const FONT = "'Quartet Board', Geist, system-ui, sans-serif";

/** Writes a path as text. @implements {Sink} */
class PathText {
  text = "";

  /** @param {number} x @param {number} y */
  moveTo(x, y) {
    this.text += `M${short(x)} ${short(y)}`;
  }

  /** @param {number} x @param {number} y */
  lineTo(x, y) {
    this.text += `L${short(x)} ${short(y)}`;
  }

  /** @param {number} cx @param {number} cy @param {number} x @param {number} y */
  quadraticCurveTo(cx, cy, x, y) {
    this.text += `Q${short(cx)} ${short(cy)} ${short(x)} ${short(y)}`;
  }

  closePath() {
    this.text += "Z";
  }
}
/** @typedef {import("../geometry/outline.js").Sink} Sink */

/**
 * @param {Shown[]} marks the lowest first
 * @param {Box} box what of the board it shows, in units
 * @param {import("../geometry/text_layout.js").Measure} measure
 * @param {Map<string, Uint8Array>} files of the images, by hash; those that are missing are left out
 * @param {string} [extras] elements with fonts and the scene
 */
export function svgOf(marks, box, measure, files, extras = "") {
  const [width, height] = [box.x1 - box.x0, box.y1 - box.y0];
  const size = `width="${short(width / 8)}" height="${short(height / 8)}" viewBox="${short(box.x0)} ${short(box.y0)} ${short(width)} ${short(height)}"`;
  const body = marks.map((shown) => linked(turnedElement(shown, measure, files), linkOf(shown))).join("\n");
  // Without its own paper, the ink would vanish on a dark page.
  const paper = `<rect data-liveboard="paper" x="${short(box.x0)}" y="${short(box.y0)}" width="${short(width)}" height="${short(height)}" fill="#fff"/>`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} stroke-linecap="round" stroke-linejoin="round">\n${paper}\n${body}\n${extras}</svg>\n`;
}

/** @param {string} element @param {string} url */
const linked = (element, url) => (url ? `<a href="${escaped(url)}">${element}</a>` : element);

/** A mark with its words, turned as it is. @param {Shown} shown @param {import("../geometry/text_layout.js").Measure} measure @param {Map<string, Uint8Array>} files @returns {string} */
function turnedElement(shown, measure, files) {
  const inner = labelOf(shown, measure);
  const element = elementOf(shown, measure, files);
  const label = inner ? turnedElement(inner, measure, files) : "";
  const turn = rotationOf(shown);
  return turn ? `<g transform="rotate(${short((turn * 180) / Math.PI)} ${middleOf(upright(shown, measure)).map(short).join(" ")})">${element}</g>${label}` : element + label;
}

/** @param {Shown} shown @param {import("../geometry/text_layout.js").Measure} measure @param {Map<string, Uint8Array>} files */
function elementOf(shown, measure, files) {
  const { operation, dx, dy, color, size, opacity, fill } = shown;
  const { align, noOutline, evenOdd, fillOpacity } = extraStyle(shown);
  const faint = opacity < 100 ? ` opacity="${opacity / 100}"` : "";
  if (operation.kind === "image") {
    const file = files.get(operation.sha256);
    const { x, y, width, height, type } = operation;
    if (!file) return "";
    return `<image x="${x + dx}" y="${y + dy}" width="${width}" height="${height}" href="data:${type};base64,${toBase64(file)}" preserveAspectRatio="none"${faint}/>`;
  }
  if (operation.kind === "text") {
    const { lines, places, margin, width, height } = layoutOf({ align, ...operation }, size, measure);
    const [x, y] = [operation.x + dx, operation.y + dy];
    const edge = fill && operation.form === "note" ? ` stroke="${edgeOf(fill - 1).slice(0, 7)}" stroke-opacity="${short(parseInt(edgeOf(fill - 1).slice(7), 16) / 255)}" stroke-width="${NOTE_EDGE}"` : "";
    const paper = fill ? `<rect x="${x}" y="${y}" width="${short(width)}" height="${short(height)}" rx="${operation.form === "note" ? 48 : 0}" fill="${hexOf(fill - 1)}"${edge}/>` : "";
    const words = places.map((place, at) => {
      const reading = place.direction === "rtl" ? ' direction="rtl" unicode-bidi="embed"' : "";
      // Right-to-left text ends at its left edge.
      return `<tspan${reading && ' text-anchor="end"'} x="${short(x + place.x)}" y="${short(y + margin + size * (1.02 + LINE_HEIGHT * at))}" textLength="${short(measure(lines[at] ?? "", size))}" lengthAdjust="spacingAndGlyphs"${reading}>${escaped(lines[at] ?? "")}</tspan>`;
    });
    const author = authorOf(shown);
    const font = `font-family="${FONT}" fill="${hexOf(color)}" xml:space="preserve"`;
    const signature = author && `<text x="${short(x + margin)}" y="${short(y + height - size * 0.35)}" font-size="${short(size * 0.55)}" ${font}>${escaped(author)}</text>`;
    // With this, an import makes one text of the lines again. The box is relative to the first line.
    const box = { x: -Number(places[0]?.x), y: -margin - size * 1.02, width, height };
    const source = { text: operation.text, form: operation.form, wraps: operation.width > 0, align: { align, ...operation }.align, box };
    return `<g${faint} data-liveboard="${escapedJson(source)}">${paper}<text font-size="${size}" ${font}>${words.join("")}</text>${signature}</g>`;
  }
  const [path, heads] = [new PathText(), new PathText()];
  const { origin, isArea } = trace(path, shown, heads);
  const place = ` transform="translate(${origin[0] + dx} ${origin[1] + dy})"`;
  const alpha = alphaOf(shown, fillOpacity);
  const look = isArea ? `fill="${hexOf(color)}"` : `fill="${fill ? hexOf(fill - 1) : "none"}" stroke="${noOutline && color === operation.color ? "none" : hexOf(color)}" stroke-width="${size}"${evenOdd ? ' fill-rule="evenodd"' : ""}${alpha && ` fill-opacity="${short(parseInt(alpha, 16) / 255)}"`}`;
  const dash = dashOf(shown).map(short).join(" ");
  const line = `<path d="${path.text}" ${look}${dash && ` stroke-dasharray="${dash}"`}${faint}${place}/>`;
  return line + (heads.text && `<path d="${heads.text}" ${look}${faint}${place}/>`);
}

/** @param {number} value to a hundredth */
const short = (value) => String(Math.round(value * 100) / 100);
