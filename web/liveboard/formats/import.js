// Reads any supported drawing as marks: an exported board, Excalidraw, tldraw or SVG.

import { bodiesOf, FILE_CHARACTERS_MAX, FORMAT, ImportError, importParsed, parsed } from "../client/board_file.js";
import { DARK_PAPER, isPale } from "../render/colours.js";
import { fileInSvg } from "./embedded.js";
import { marksOfScene } from "./excalidraw/elements.js";
import { sceneOf, textInPicture } from "./excalidraw/scene.js";
import { LIVEBOARD, UnknownFields } from "./known_fields.js";
import { backdropOf, fitToFile } from "./placement.js";
import { checkBallots, checkConnections, checkGroups } from "./relations.js";
import { ImageSizes } from "./svg/images.js";
import { sceneOfSvg, withSvgImages } from "./svg/scene.js";
import { sceneOfTldraw } from "./tldraw/scene.js";

export { textInPicture };

const SVG_START = /^\s*<((\w+:)?svg|\?xml|!--|!DOCTYPE svg)/;

/**
 * Like `importAny`, and the images of an SVG keep their proportions.
 * @param {string} text
 * @param {import("../geometry/text_layout.js").Measure} measure
 */
export async function importWithImageSizes(text, measure) {
  const sizes = new ImageSizes();
  const first = importAny(text, measure, sizes);
  return (await sizes.measure()) ? importAny(text, measure, sizes) : first;
}

/**
 * Like `importBoard`; `skipped` also names what of a mark is not kept. `isLoose`: the marks have no place of their own.
 * @param {string} text
 * @param {import("../geometry/text_layout.js").Measure} measure
 * @param {ImageSizes} [sizes]
 * @returns {ReturnType<typeof importParsed> & {isLoose: boolean, polls?: unknown, original?: import("./svg/original.js").Original}}
 * @throws {import("../client/board_file.js").ImportError}
 */
export function importAny(text, measure, sizes = new ImageSizes()) {
  /** @type {Map<string, number>} */
  const lost = new Map();
  const lose = (/** @type {string} */ what) => void lost.set(what, (lost.get(what) ?? 0) + 1);
  const unknown = new UnknownFields();
  const losses = () => [...[...lost].map(([what, count]) => ({ what, count })), ...unknown.losses];
  const file = SVG_START.test(text) && text.length <= FILE_CHARACTERS_MAX ? fileInSvg(text, lose) : parsed(text);
  try {
    // A copied selection is in both formats.
    const scene = file?.format === FORMAT ? null : file ? (sceneOf(file, lose, unknown) ?? sceneOfTldraw(file, lose, unknown)) : sceneOfSvg(text, lose, sizes);
    if (!scene) {
      const own = importOwn(file ?? {}, lose, unknown);
      return { ...own, skipped: [...own.skipped, ...losses()], isLoose: false, polls: file?.polls };
    }
    const { marks, images, hints } = marksOfScene(withSvgImages(scene, lose, sizes), measure, lose);
    const bodies = bodiesOf(marks, lose);
    fitToFile(bodies, hints, measure, lose);
    checkConnections(bodies, lose);
    checkGroups(bodies, lose);
    // A drawing for dark pages often has no background of its own.
    const isWhite = (/** @type {any} */ { color, fill }) => isPale(fill ? fill - 1 : color) && isPale(color);
    const paper = scene.paper ?? (bodies.every(isWhite) ? DARK_PAPER : undefined);
    if (paper !== undefined && bodies.length) {
      bodies.unshift(...bodiesOf([backdropOf(bodies, paper, measure)], lose));
      lose("the background as a locked rectangle");
    }
    const { size } = /** @type {Partial<ReturnType<typeof sceneOfSvg>>} */ (scene);
    const original = size?.width && size.height ? { text, ...size, paper } : undefined;
    return { bodies, images, skipped: losses(), isLoose: !file || file.type === "excalidrawlib", original };
  } catch (error) {
    if (error instanceof TypeError || error instanceof RangeError) throw new ImportError("This file is damaged.", { cause: error });
    throw error;
  }
}

/** A board's own file. A later release may have added fields to it. @param {Record<string, any>} file @param {(what: string) => void} lose @param {UnknownFields} unknown */
function importOwn(file, lose, unknown) {
  unknown.check(file, LIVEBOARD.file);
  const marks = Array.isArray(file.marks) ? file.marks.map((mark) => withKnownSettings(mark, unknown)) : file.marks;
  const own = importParsed({ ...file, marks });
  // A copied selection says by itself what it lacks.
  if (!file.lacks) checkConnections(own.bodies, lose);
  checkGroups(own.bodies, lose);
  checkBallots(own.bodies, file.polls, lose);
  return own;
}

/** An unknown setting would otherwise cost the whole mark. @param {any} mark @param {UnknownFields} unknown */
function withKnownSettings(mark, unknown) {
  unknown.check(mark, LIVEBOARD.mark);
  unknown.check(mark?.set, LIVEBOARD.set);
  if (mark?.set?.constructor !== Object) return mark;
  return { ...mark, set: Object.fromEntries(Object.entries(mark.set).filter(([name]) => LIVEBOARD.set.has(name))) };
}
