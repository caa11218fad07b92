// Paints marks for PNG and PDF: on white, and with images decoded from their files one at a time.

import { keyOf, UNITS_PER_PIXEL } from "../core/operations.js";
import { isPage } from "../geometry/groups.js";
import { Scene } from "../geometry/scene.js";
import { Painter } from "../render/painter.js";
import { pdfOf } from "./pdf_export.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** `scale` is in pixels per unit. @typedef {{box: Box, scale: number}} Part */

const PNG_SCALE = 2 / UNITS_PER_PIXEL;
/** What browsers can draw and show. */
const [PNG_PIXELS_MAX, PNG_SIDE_MAX] = [2 ** 26, 32_767];
/** For paper: 288 pixels per inch. The pages of an opened PDF have fewer, and keep them. */
const PDF_SCALE = 3 / UNITS_PER_PIXEL;
/** A page consists of at most so many pictures, of at most this side. */
const [PATCHES_MAX, PATCH_SIDE_MAX] = [512, 4096];
/** A pixel at zoom 1 is a 96th of an inch, a point a 72nd. */
const POINTS_PER_UNIT = 0.75 / UNITS_PER_PIXEL;

export class Raster {
  /** The share of the full detail that the result has, from 0 to 1. */
  detail = 1;
  #scene;
  #painter;
  #files;
  /** @type {ImageBitmap | undefined} */
  #image;
  /** The scale at which an image keeps all its pixels. @type {Map<Shown, number>} */
  #scales = new Map();

  /** @param {Shown[]} marks @param {import("../render/stage.js").Stage} stage @param {Map<string, Uint8Array<ArrayBuffer>>} files by hash */
  constructor(marks, { font, measure }, files) {
    this.#scene = new Scene(measure);
    for (const shown of marks) this.#scene.put(keyOf(shown.operation), shown);
    this.#painter = new Painter(font, measure, () => this.#image);
    this.#files = files;
  }

  /** @param {Box} box */
  async png(box) {
    await this.#measureImages();
    const [width, height] = [box.x1 - box.x0, box.y1 - box.y0];
    const most = Math.min(Math.sqrt(PNG_PIXELS_MAX / (width * height)), (PNG_SIDE_MAX - 2) / Math.max(width, height));
    const sharp = this.#scaleOf(this.#scene.in(box), 1 / UNITS_PER_PIXEL);
    this.detail = Math.min(1, most / sharp);
    return (await this.#paint({ box, scale: Math.min(most, Math.max(sharp, PNG_SCALE)) }, "image/png")).blob;
  }

  /** @param {Box[]} pages @param {(number: number, total: number) => void} [onPage] */
  async pdf(pages, onPage) {
    await this.#measureImages();
    const sheets = [];
    for (const page of pages) {
      onPage?.(sheets.length + 1, pages.length);
      const patches = [];
      for (const part of this.#partsOf(page, 1)) {
        const { blob, x, y, ...pixels } = await this.#paint(part, "image/jpeg");
        const points = POINTS_PER_UNIT / part.scale;
        const place = { x: x * points - page.x0 * POINTS_PER_UNIT, y: y * points - page.y0 * POINTS_PER_UNIT };
        const jpeg = new Uint8Array(await blob.arrayBuffer());
        patches.push({ jpeg, pixels, ...place, width: pixels.width * points, height: pixels.height * points });
      }
      const [width, height] = [(page.x1 - page.x0) * POINTS_PER_UNIT, (page.y1 - page.y0) * POINTS_PER_UNIT];
      sheets.push({ width, height, patches });
    }
    return pdfOf(sheets);
  }

  /** Halves a page until each part fits into one picture. Empty parts need none. @param {Box} page @param {number} detail @returns {Part[]} */
  #partsOf(page, detail) {
    const parts = [];
    const open = [page];
    for (let box = open.pop(); box; box = open.pop()) {
      const marks = this.#scene.in(box);
      if (!marks.length) continue;
      const scale = detail * this.#scaleOf(marks, marks.some(isPage) ? PNG_SCALE : PDF_SCALE);
      const [width, height] = [box.x1 - box.x0, box.y1 - box.y0];
      if (Math.max(width, height) * scale <= PATCH_SIDE_MAX) parts.push({ box, scale });
      else if (width > height) open.push({ ...box, x1: box.x0 + width / 2 }, { ...box, x0: box.x0 + width / 2 });
      else open.push({ ...box, y1: box.y0 + height / 2 }, { ...box, y0: box.y0 + height / 2 });
      if (parts.length > PATCHES_MAX) return this.#partsOf(page, detail / 2);
    }
    this.detail = Math.min(this.detail, detail);
    return parts;
  }

  /** @param {Shown[]} marks @param {number} least */
  #scaleOf(marks, least) {
    return marks.reduce((scale, shown) => Math.max(scale, this.#scales.get(shown) ?? 0), least);
  }

  async #measureImages() {
    for (const shown of this.#scene.marks()) {
      const { operation } = shown;
      if (operation.kind !== "image") continue;
      const image = await this.#decode(operation.sha256);
      if (image) this.#scales.set(shown, Math.max(image.width / operation.width, image.height / operation.height));
      image?.close();
    }
  }

  /** @param {string} hash */
  async #decode(hash) {
    const file = this.#files.get(hash);
    return file && createImageBitmap(new Blob([file])).catch(() => undefined);
  }

  /** @param {Part} part @param {string} type of the file */
  async #paint({ box, scale }, type) {
    const [x, y] = [Math.floor(box.x0 * scale), Math.floor(box.y0 * scale)];
    const [width, height] = [Math.ceil(box.x1 * scale) - x, Math.ceil(box.y1 * scale) - y];
    const canvas = new OffscreenCanvas(width, height);
    const context = /** @type {OffscreenCanvasRenderingContext2D} */ (
      canvas.getContext("2d", { willReadFrequently: true })
    );
    context.fillStyle = "#fff";
    context.fillRect(0, 0, width, height);
    for (const shown of this.#scene.in(box)) {
      this.#image = shown.operation.kind === "image" ? await this.#decode(shown.operation.sha256) : undefined;
      this.#painter.draw(context, shown, { scale, left: -x, top: -y });
      // A canvas holds on to an image until it has to paint it.
      if (this.#image) context.getImageData(0, 0, 1, 1);
      this.#image?.close();
    }
    const blob = await canvas.convertToBlob({ type, quality: 0.92 });
    canvas.width = 0;
    return { blob, x, y, width, height };
  }
}
