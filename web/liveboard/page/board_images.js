// Images on the board: fetched when a mark shows one, put there by paste, by drop, or from a file.

import { explain } from "/assets/fetch.js";
import { RefusedEdit } from "../client/edit_rules.js";
import { Images, whyNotAdded } from "../client/images.js";
import { decodeOperation } from "../core/codec.js";
import { shiftOffStack } from "../editor/sight.js";
import { whyUnreadable } from "../formats/unreadable.js";
import { DARK_PAPER, hexOf, isPale } from "../render/colours.js";
import { ImageDetail } from "../render/image_detail.js";
import { suitedTo } from "../render/shrinking.js";
import { headersOf } from "./address.js";

/** @typedef {import("../client/connection.js").Frame} Frame */
/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Image["type"]} ImageType */

/** An image comes onto the board no larger than this share of the view. */
const SHARE_MAX = 0.6;
/** Between images that come together. */
const GAP_PX = 24;
/** The side of the sample that tells whether a picture is white, and the share that a drawing covers of it. */
const [SAMPLE_PX, COVER_MAX] = [256, 0.9];
/** Larger images are reduced before they are sent. WebP allows no longer side. */
const [PIXELS_MAX, SIDE_MAX] = [2 ** 24, 16_383];
const BYTES_MAX = 2 * 2 ** 20;
const TYPES = ["image/png", "image/jpeg", "image/webp", "image/gif"];

export class BoardImages {
  #editor;
  #room;
  /** @type {Set<string>} */
  #lost = new Set();
  /** Resolves when the files of late images have been sent. */
  resending = Promise.resolve();

  /** @param {EditorState} editor @param {string} room */
  constructor(editor, room) {
    this.#editor = editor;
    this.#room = room;
    this.detail = new ImageDetail(editor, (hash) => this.images.file(hash));
    editor.board.addEventListener("change", () => this.#resend());
    editor.board.link.addEventListener("frame", (event) => this.#watchRestore(/** @type {CustomEvent} */ (event).detail));
    this.#resend();
  }

  /**
   * A server that was restored from a backup gets its newer marks back from the page, and needs their files too.
   * A new board of the same name refuses those marks, and must not get their files.
   * @param {Frame} frame
   */
  #watchRestore(frame) {
    if (frame.type === "welcome") this.#lost = this.#lostAt(frame);
    if (frame.type !== "committed" || !this.#lost.size) return;
    for (const { bytes } of frame.operations) {
      const operation = decodeOperation(bytes);
      if (operation.kind !== "image" || !this.#lost.has(operation.sha256)) continue;
      this.#lost.delete(operation.sha256);
      this.#editor.board.lateImages.set(operation.sha256, operation.type);
    }
    this.#resend();
  }

  /** The hashes of the images whose marks the server lacks. @param {Frame} welcome @returns {Set<string>} */
  #lostAt({ resync, role, versions }) {
    if (!resync || role === 0) return new Set();
    const { imageKeys, scene } = this.#editor.stage;
    const seqs = new Map(versions);
    const marks = [...imageKeys].flatMap((key) => scene.get(key)?.operation ?? []);
    const lacking = marks.filter(({ site, seq }) => seq > (seqs.get(site) ?? 0));
    return new Set(lacking.flatMap((mark) => (mark.kind === "image" ? mark.sha256 : [])));
  }

  /** Compaction may have dropped a file while its new mark waited. This browser has the file if it showed the image. */
  #resend() {
    const { lateImages, replica, isFrozen } = this.#editor.board;
    for (const [hash, type] of replica.isSynced && !isFrozen ? lateImages : []) {
      lateImages.delete(hash);
      this.resending = this.resending.then(async () => {
        try {
          const file = await this.detail.file(hash);
          if (file) await this.images.put(new Blob([file], { type }));
        } catch (error) {
          if (replica.isSynced) this.#editor.say(`Others may not see one of your images. ${explain(error).detail}`);
          else lateImages.set(hash, type);
        }
      });
    }
  }

  /** Of the key and password as they are now. */
  get images() {
    return new Images(this.#room, headersOf(this.#editor.board.person));
  }

  /**
   * Puts files onto the board in rows, the first around a point. Returns the keys of their marks.
   * @param {File[]} files @param {number} x @param {number} y in units @param {number} [below] they stay below this line
   * @param {string[]} [reports] of the files that came with them
   */
  async add(files, x, y, below = -Infinity, reports = []) {
    const editor = this.#editor;
    const by = shiftOffStack(editor.stage.scene, x, y);
    // The person may scroll and zoom during the uploads.
    const { scale, width: viewWidth, height: viewHeight } = editor.view;
    const columns = Math.ceil(Math.sqrt(files.length));
    /** @type {string[]} */
    const keys = [];
    const notes = new Set(reports);
    let [start, left, top, bottom] = [0, 0, 0, -Infinity];
    for (const file of files) {
      try {
        const dark = await onDarkPaper(file);
        if (dark) notes.add("A white image with transparency got a dark background, so that it shows.");
        const { blob, width, height, isReduced } = await bounded(dark ?? file);
        const { sha256, bytes, type } = await this.images.put(blob);
        const factor = Math.min(1, (SHARE_MAX * viewWidth) / width, (SHARE_MAX * viewHeight) / height) / scale;
        const [w, h] = [Math.max(1, Math.round(width * factor)), Math.max(1, Math.round(height * factor))];
        if (!keys.length) [start, left, top] = [x + by - w / 2, x + by - w / 2, Math.max(y + by - h / 2, below + GAP_PX / scale)];
        else if (keys.length % columns === 0) [left, top] = [start, bottom + GAP_PX / scale];
        const box = { x: Math.round(left), y: Math.round(top), width: w, height: h };
        [left, bottom] = [left + w + GAP_PX / scale, Math.max(bottom, top + h)];
        keys.push(editor.board.do({ kind: "image", type: /** @type {ImageType} */ (type), sha256, fileBytes: bytes, ...box }));
        if (isReduced) notes.add("An image was reduced to fit 16 megapixels and 2 MiB. To keep all its detail, add it in parts.");
      } catch (error) {
        if (error instanceof RefusedEdit) {
          notes.add(`${file.name}: ${error.message}`);
          continue;
        }
        notes.add(error instanceof DOMException ? whyUnreadable(file, "The browser cannot read this image.") : `${files.length > 1 ? "" : "The image was not added. "}${whyNotAdded(error)}`);
      }
    }
    const words = files.length > 1 ? [`Added ${keys.length} of ${files.length} images.`, ...notes] : [...notes];
    if (words.length) editor.say(words.join(" "));
    return keys;
  }
}

/** A picture that is white on nothing, on a dark ground; null for any other. @param {Blob} file */
async function onDarkPaper(file) {
  const bitmap = await createImageBitmap(file);
  const canvas = new OffscreenCanvas(SAMPLE_PX, SAMPLE_PX);
  const context = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d"));
  context.drawImage(bitmap, 0, 0, SAMPLE_PX, SAMPLE_PX);
  const visible = new Uint32Array(context.getImageData(0, 0, SAMPLE_PX, SAMPLE_PX).data.buffer).filter((abgr) => abgr >>> 24);
  const isWhite = visible.length > 0 && visible.length < COVER_MAX * SAMPLE_PX ** 2 && visible.every(isPale) && bitmap.width * bitmap.height <= PIXELS_MAX;
  if (isWhite) {
    Object.assign(canvas, { width: bitmap.width, height: bitmap.height });
    context.fillStyle = hexOf(DARK_PAPER);
    context.fillRect(0, 0, bitmap.width, bitmap.height);
    context.drawImage(bitmap, 0, 0);
  }
  bitmap.close();
  return isWhite ? canvas.convertToBlob() : null;
}

/** The file, or a smaller picture of it when it is too large. Throws when it is no image. @param {Blob} file */
export async function bounded(file) {
  const bitmap = await createImageBitmap(file);
  let [{ width, height }, blob] = [bitmap, file];
  let shrink = Math.min(1, Math.sqrt(PIXELS_MAX / (width * height)), SIDE_MAX / Math.max(width, height));
  const isTooLarge = shrink < 1 || file.size > BYTES_MAX;
  for (let isDue = isTooLarge || !TYPES.includes(file.type); isDue; isDue = blob.size > BYTES_MAX) {
    [width, height] = [Math.max(1, Math.floor(bitmap.width * shrink)), Math.max(1, Math.floor(bitmap.height * shrink))];
    const canvas = new OffscreenCanvas(width, height);
    const context = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d"));
    context.imageSmoothingQuality = "high";
    context.drawImage(suitedTo(bitmap, width, height), 0, 0, width, height);
    // JPEG has no transparency. Safari writes PNG when it is asked for WebP.
    blob = await canvas.convertToBlob({ type: file.type === "image/jpeg" ? file.type : "image/webp", quality: 0.9 });
    shrink *= 0.9 * Math.sqrt(BYTES_MAX / blob.size);
  }
  const isReduced = isTooLarge || width < bitmap.width;
  bitmap.close();
  return { blob, width, height, isReduced };
}
