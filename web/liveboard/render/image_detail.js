// Decodes each image as large as the view shows it. So memory follows the screen, and not the number of images.

import { grown, meets } from "../geometry/boxes.js";
import { shrinksRoughly, shrunk } from "./shrinking.js";

/** @typedef {import("../geometry/boxes.js").Box} Box */
/** `side` is the longer side that was asked for, `natural` that of the file. @typedef {{file?: Blob, side: number, natural: number, shape: number, retryAt: number, wait_ms: number}} Known */

/** Decoded pixels of the images in and near the view. */
const PIXELS_MAX = 2 ** 26;
/** The longer side of all others, for the minimap and for fast scrolling. */
const THUMBNAIL_PX = 128;
/** Images this close to the view are ready before they come into it. */
const NEAR_PX = 200;
const LOADS_MAX = 3;
/** The first pause before a missing image is asked for again. It doubles each time. */
const RETRY_MS = 2000;
const CROWDED = "Too many images overlap here, so the lower ones are blurred. Move them apart.";
const MISSING =
  "An image shows as an empty frame. The server is out of reach, or dropped it with the history. Reconnect, or add it again.";

export class ImageDetail {
  #editor;
  #download;
  /** The images of the scene, by hash. @type {Map<string, Known>} */
  #known = new Map();
  /** @type {Set<string>} */
  #loading = new Set();
  #isCrowded = false;

  /** @param {import("../editor/editor_state.js").EditorState} editor @param {(hash: string) => Promise<Uint8Array<ArrayBuffer> | null>} download */
  constructor(editor, download) {
    this.#editor = editor;
    this.#download = download;
    editor.board.addEventListener("state", () => {
      if (editor.board.link.state === "live") for (const known of this.#known.values()) known.retryAt = 0;
    });
  }

  /** An image's file; undefined when the server does not send it. @param {string} hash */
  async file(hash) {
    const file = this.#known.get(hash)?.file ?? (await this.#download(hash));
    return file ? new Blob([file]) : undefined;
  }

  /** Follows the scene and the view. Returns whether all images are as they should be. */
  update() {
    const wanted = this.#wanted();
    for (const hash of this.#known.keys()) {
      if (wanted.has(hash) || this.#loading.has(hash)) continue;
      this.#known.delete(hash);
      this.#editor.stage.image(hash);
    }
    const due = [...wanted].flatMap(([hash, side]) => {
      const known = this.#known.get(hash) ?? { side: 0, natural: Infinity, shape: 1, retryAt: 0, wait_ms: RETRY_MS };
      this.#known.set(hash, known);
      const isRight = Math.min(side, known.natural) === known.side;
      return isRight || this.#loading.has(hash) || known.retryAt > performance.now() ? [] : { hash, known, side };
    });
    // Over the budget, images that give memory back come first.
    const held = [...this.#known.values()].reduce((sum, { side, shape }) => sum + side * side * shape, 0);
    if (held > PIXELS_MAX) due.sort((one, other) => one.side - one.known.side - (other.side - other.known.side));
    for (const { hash, known, side } of due.slice(0, LOADS_MAX - this.#loading.size))
      void this.#load(hash, known, side);
    return this.#loading.size === 0;
  }

  /** @returns {{hash: string, length: number, rank: number, box: Box}[]} */
  #marks() {
    const { imageKeys, scene } = this.#editor.stage;
    return [...imageKeys].flatMap((key) => {
      const [shown, box] = [scene.get(key), scene.boxOf(key)];
      if (shown?.operation.kind !== "image" || !box) return [];
      const { sha256, width, height, lamport } = shown.operation;
      return { hash: sha256, length: Math.max(width, height), rank: shown.features?.values.rank ?? lamport, box };
    });
  }

  /** The longer side that each image needs, by hash; those in view and on top first. */
  #wanted() {
    const { view } = this.#editor;
    const { sight } = view;
    const marks = this.#marks().sort((one, other) => other.rank - one.rank);
    /** @type {Map<string, number>} */
    const wanted = new Map();
    let [left, isCrowded] = [PIXELS_MAX, false];
    for (const area of [sight, grown(sight, NEAR_PX / view.scale)]) {
      for (const { hash, length } of marks.filter(({ box }) => meets(box, area))) {
        const { natural = Infinity, shape = 1 } = this.#known.get(hash) ?? {};
        // Powers of two, so that a small zoom decodes nothing. Scaling twice by nearly 1 would blur.
        const level = 2 ** Math.ceil(Math.log2(length * view.scale * view.ratio) + 0.25);
        const side = Math.min(Math.max(level, THUMBNAIL_PX), natural);
        if (side <= (wanted.get(hash) ?? 0)) continue;
        if (side * side * shape <= left) {
          left -= side * side * shape;
          wanted.set(hash, side);
        } else isCrowded ||= area === sight && natural < Infinity;
      }
    }
    if (isCrowded && !this.#isCrowded) this.#editor.say(CROWDED);
    this.#isCrowded = isCrowded;
    for (const { hash } of marks) if (!wanted.has(hash)) wanted.set(hash, THUMBNAIL_PX);
    return wanted;
  }

  /** @param {string} hash @param {Known} known @param {number} side */
  async #load(hash, known, side) {
    this.#loading.add(hash);
    const isFirst = !known.file;
    try {
      const file = known.file ?? (await this.file(hash));
      if (!file) throw new Error(MISSING);
      const whole = await createImageBitmap(file);
      const { width, height } = whole;
      const natural = Math.max(width, height);
      const size = {
        resizeWidth: Math.ceil((width * side) / natural),
        resizeHeight: Math.ceil((height * side) / natural),
      };
      const bitmap = side < natural ? await resized(whole, size) : whole;
      if (bitmap !== whole) whole.close();
      Object.assign(known, { file, natural, side: Math.min(side, natural), shape: Math.min(width, height) / natural });
      const boxes = this.#marks().flatMap((mark) => (mark.hash === hash ? mark.box : []));
      this.#editor.stage.image(hash, bitmap, boxes);
      if (isFirst) this.#editor.dispatchEvent(new Event("image"));
    } catch {
      if (known.wait_ms === RETRY_MS) this.#editor.say(MISSING);
      known.retryAt = performance.now() + known.wait_ms;
      known.wait_ms *= 2;
    }
    this.#loading.delete(hash);
    this.#editor.draw();
  }
}

/** @param {ImageBitmap} bitmap @param {{resizeWidth: number, resizeHeight: number}} size */
function resized(bitmap, size) {
  if (shrinksRoughly()) return shrunk(bitmap, size.resizeWidth, size.resizeHeight);
  return createImageBitmap(bitmap, { ...size, resizeQuality: "high" });
}
