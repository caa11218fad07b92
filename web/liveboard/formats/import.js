// Reads any supported drawing as marks: an exported board, Excalidraw, tldraw or SVG.

import { bodiesOf, FILE_CHARACTERS_MAX, FORMAT, ImportError, importParsed, parsed } from "../client/board_file.js";
import { DARK_PAPER, isPale } from "../render/colours.js";
import { fileInSvg } from "./embedded.js";
import { marksOfScene } from "./excalidraw/elements.js";
import { sceneOf, textInPicture } from "./excalidraw/scene.js";
import { backdropOf, fitToFile } from "./placement.js";
import { sceneOfSvg, withSvgImages } from "./svg/scene.js";
import { sceneOfTldraw } from "./tldraw/scene.js";

export { textInPicture };

const SVG_START = /^\s*<((\w+:)?svg|\?xml|!--|!DOCTYPE svg)/;

/**
 * Like `importBoard`; `skipped` also names what of a mark is not kept. `isLoose`: the marks have no place of their own.
 * @param {string} text
 * @param {import("../geometry/text_layout.js").Measure} measure
 * @returns {ReturnType<typeof importParsed> & {isLoose: boolean, polls?: unknown}}
 * @throws {import("../client/board_file.js").ImportError}
 */
export function importAny(text, measure) {
  /** @type {Map<string, number>} */
  const lost = new Map();
  const lose = (/** @type {string} */ what) => void lost.set(what, (lost.get(what) ?? 0) + 1);
  const file = SVG_START.test(text) && text.length <= FILE_CHARACTERS_MAX ? fileInSvg(text, lose) : parsed(text);
  try {
    // A copied selection is in both formats.
    const scene = file?.format === FORMAT ? null : file ? (sceneOf(file) ?? sceneOfTldraw(file, lose)) : sceneOfSvg(text, lose);
    if (!scene) return { ...importParsed(file ?? {}), isLoose: false, polls: file?.polls };
    const { marks, images, hints } = marksOfScene(withSvgImages(scene, lose), measure, lose);
    const bodies = bodiesOf(marks, lose);
    fitToFile(bodies, hints, measure, lose);
    // A drawing for dark pages often has no background of its own.
    const isWhite = (/** @type {any} */ { color, fill }) => isPale(fill ? fill - 1 : color) && isPale(color);
    const paper = scene.paper ?? (bodies.every(isWhite) ? DARK_PAPER : undefined);
    if (paper !== undefined && bodies.length) {
      bodies.unshift(...bodiesOf([backdropOf(bodies, paper, measure)], lose));
      lose("the background as a locked rectangle");
    }
    return { bodies, images, skipped: [...lost].map(([what, count]) => ({ what, count })), isLoose: !file || file.type === "excalidrawlib" };
  } catch (error) {
    if (error instanceof TypeError || error instanceof RangeError) throw new ImportError("This file is damaged.", { cause: error });
    throw error;
  }
}
