// Says when an imported SVG looks much different from its file, and offers the file as a picture instead.

import { Problem } from "/assets/fetch.js";
import { whyNotAdded } from "../client/images.js";
import { RefusedEdit } from "../client/edit_rules.js";
import { UNITS_PER_PIXEL } from "../core/operations.js";
import { partsOf } from "../core/operations.js";
import { boxOfNew } from "../formats/placement.js";
import { differenceFrom } from "../formats/svg/comparison.js";
import { paintOriginal } from "../formats/svg/original.js";
import { middleOf } from "../geometry/boxes.js";
import { bounded } from "./board_images.js";

/** @typedef {import("./commands.js").App} App */
/** @typedef {import("../formats/svg/original.js").Original} Original */
/** @typedef {import("../core/types.d.ts").Mark} Mark */

/** Above this share of the drawing, people see that parts are missing or wrong. */
const DIFFERENCE_MAX = 0.15;
/** The picture stays sharp when people zoom in, as far as its pixels allow. */
const SCALE_MAX = 8;
const PIXELS_MAX = 2 ** 23;
const SIDE_MAX_PX = 16_000;

export class PictureOffer {
  /** The keys of the imported marks, once they are on the board. @type {string[]} */
  keys = [];
  #app;
  #original;
  #bodies;

  /** @param {App} app @param {Original} original @param {Mark[]} bodies as the import has made them */
  constructor(app, original, bodies) {
    this.#app = app;
    this.#original = original;
    this.#bodies = bodies;
  }

  /** Whether the marks differ much from the file. Gives nothing if the browser cannot compare them. */
  async isNeeded() {
    const { images } = await this.#app.images();
    const fileOf = (/** @type {string} */ hash) => images.file(hash);
    try {
      return (await differenceFrom(this.#original, this.#bodies, this.#app.editor.stage, fileOf)) > DIFFERENCE_MAX;
    } catch (error) {
      if (error instanceof DOMException) return undefined;
      throw error;
    }
  }

  /** Puts the picture in the place of the marks, in one step. Returns whether it has, and says why not. */
  async accept() {
    const { editor } = this.#app;
    try {
      const { images } = await this.#app.images();
      const { type, sha256, bytes } = await images.put(await this.#picture());
      const image = { kind: "image", type, sha256, fileBytes: bytes, ...this.#place() };
      const [key = ""] = editor.board.doAll([/** @type {Mark} */ (image), ...this.#erasing()]);
      editor.select([key]);
      editor.say("The picture has replaced the imported objects. Undo brings them back.");
      return true;
    } catch (error) {
      if (error instanceof RefusedEdit) editor.say(error.message);
      else if (error instanceof Problem) editor.say(`The picture was not added. ${whyNotAdded(error)}`);
      else throw error;
      return false;
    }
  }

  /** The import has locked its background, so the editor's own erasing would leave that. */
  #erasing() {
    const { editor } = this.#app;
    const targets = editor.idsOf(this.keys).map((id) => ({ ...id, ranges: [] }));
    const erased = partsOf(targets).map((part) => ({ kind: /** @type {const} */ ("erase"), targets: part }));
    return [...editor.releasing(new Set(this.keys)), ...erased];
  }

  async #picture() {
    const { width, height, paper } = this.#original;
    const scale = Math.min(SCALE_MAX, Math.sqrt(PIXELS_MAX / (width * height)), SIDE_MAX_PX / Math.max(width, height));
    const { canvas } = await paintOriginal(this.#original, scale, paper);
    const { blob } = await bounded(await canvas.convertToBlob());
    return blob;
  }

  /** Where the file lies now that its marks have been placed, or the middle of the view if they are gone. */
  #place() {
    const { stage, view } = this.#app.editor;
    const width = Math.round(this.#original.width * UNITS_PER_PIXEL);
    const height = Math.round(this.#original.height * UNITS_PER_PIXEL);
    const placed = stage.around(this.keys);
    const [x, y] = middleOf(placed ?? view.sight);
    const [ownX, ownY] = placed ? middleOf(boxOfNew(this.#bodies, stage.measure)) : [width / 2, height / 2];
    return { x: Math.round(x - ownX), y: Math.round(y - ownY), width, height };
  }
}
