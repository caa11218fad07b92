// Whatever file a board takes in, as marks: an exported board, or a scene of Excalidraw in any of its files.

import { bodiesOf, importParsed, parsed } from "../client/board_file.js";
import { marksOfScene } from "./excalidraw/elements.js";
import { sceneOf, textInPicture } from "./excalidraw/scene.js";

export { textInPicture };

/**
 * Like `importBoard`; `skipped` also names what of a mark is not kept. `isLoose`: the marks have no place of their own.
 * @param {string} text
 * @param {import("../geometry/text_layout.js").Measure} measure
 * @returns {ReturnType<typeof importParsed> & {isLoose: boolean}}
 * @throws {import("../client/board_file.js").ImportError}
 */
export function importAny(text, measure) {
  const file = parsed(text);
  const scene = sceneOf(file);
  if (!scene) return { ...importParsed(file), isLoose: false };
  /** @type {Map<string, number>} */
  const lost = new Map();
  const lose = (/** @type {string} */ what) => void lost.set(what, (lost.get(what) ?? 0) + 1);
  const { marks, images } = marksOfScene(scene, measure, lose);
  const bodies = bodiesOf(marks, lose);
  return { bodies, images, skipped: [...lost].map(([what, count]) => ({ what, count })), isLoose: file.type === "excalidrawlib" };
}
