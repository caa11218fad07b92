// Paints marks for PNG and PDF: on white, and with images decoded from their files one at a time.

import { pixelsMax } from "./canvas_limit.js";
import { keyOf, UNITS_PER_PIXEL } from "../core/operations.js";
import { grown, meets } from "../geometry/boxes.js";
import { areaOf, isPage } from "../geometry/groups.js";
import { Painter } from "../render/painter.js";
import { islandsOf } from "./islands.js";
import { sizeOfBox, storedSizeOf } from "./paper.js";
import { pdfOf } from "./pdf_export.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("./sheets.js").Layer} Layer */
/** @typedef {import("./sheets.js").Sheet} Sheet */
/** One picture. `scale` is in pixels per unit. @typedef {Layer & {scale: number}} Part */

const PNG_SCALE = 2 / UNITS_PER_PIXEL;
/** What browsers can draw and show. */
const PNG_SIDE_MAX = 32_767;
/** For paper: 288 pixels per inch. The pages of an opened PDF have fewer, and keep them. */
const PDF_SCALE = 3 / UNITS_PER_PIXEL;
/** A sheet with more pixels than these is larger than any paper. Its scale sinks, at most to that of a screen. */
const [SHEET_PIXELS, SCREEN_SCALE] = [2 ** 27, 1 / UNITS_PER_PIXEL];
/** A layer consists of at most so many pictures more than it has islands, of at most this side. */
const [PATCHES_MAX, PATCH_SIDE_MAX] = [512, 4096];
/** An extra sheet has the size of one page, however much it shows. */
const EXTRA_PATCHES_MAX = 64;
/** A pixel at zoom 1 is a 96th of an inch, a point a 72nd. */
const POINTS_PER_UNIT = 0.75 / UNITS_PER_PIXEL;
/** The picture of a page was rounded up to whole pixels, so its proportions differ from the paper's by up to two pixels. */
const ROUNDING_UNITS = 2 / PNG_SCALE;
/** Less than this is an error of floating point, and needs no further pixel. */
const EPSILON_PX = 1e-6;
/** The page handles input after so much painting. */
const SLICE_MS = 30;

export class Raster {
  /** The share of the full detail that the result has, from 0 to 1. */
  detail = 1;
  /** The hashes of the images that the browser could not decode. @type {Set<string>} */
  undecoded = new Set();
  #scene;
  #painter;
  #files;
  /** Only the image that was needed last is decoded. @type {{hash: string, bitmap: ImageBitmap | undefined} | undefined} */
  #image;
  /** In pixels, by hash. @type {Map<string, {width: number, height: number}>} */
  #sizes = new Map();
  /** Most pages have the same size, and fresh memory for each would cost a tenth of the time. */
  #canvas = new OffscreenCanvas(0, 0);
  #sliceEnd = 0;

  /** @param {import("../geometry/scene.js").Scene} scene @param {string} font @param {Map<string, Uint8Array<ArrayBuffer>>} files by hash */
  constructor(scene, font, files) {
    this.#scene = scene;
    this.#painter = new Painter(font, scene.measure, () => this.#image?.bitmap);
    this.#files = files;
  }

  /** @param {Layer} layer */
  async png({ box, marks }) {
    await this.#measureImages(marks);
    const { width, height } = sizeOfBox(box);
    const sharp = this.#scaleOf(marks, SCREEN_SCALE);
    const pixels = pixelsMax(width * height * Math.max(sharp, PNG_SCALE) ** 2);
    const most = Math.min(Math.sqrt(pixels / (width * height)), (PNG_SIDE_MAX - 2) / Math.max(width, height));
    this.detail = Math.min(1, most / sharp);
    const scale = Math.min(most, Math.max(sharp, PNG_SCALE));
    const { blob } = await this.#paint({ box, marks, scale }, "image/png");
    this.#free();
    return blob;
  }

  /** @param {Sheet[]} sheets @param {(done: number) => void} onProgress */
  async pdf(sheets, onProgress) {
    const pages = [];
    for (const sheet of sheets) {
      onProgress(pages.length);
      pages.push(await this.#pageOf(sheet));
    }
    this.#free();
    return pdfOf(pages);
  }

  #free() {
    this.#image?.bitmap?.close();
    this.#image = undefined;
    this.#canvas.width = 0;
  }

  /** @param {Sheet} sheet @returns {Promise<import("./pdf_export.js").PdfPage>} */
  async #pageOf(sheet) {
    const { width, height, across, down, left, top } = placementOf(sheet);
    const patches = [];
    for (const [at, layer] of sheet.layers.entries()) {
      const hidden = sheet.layers.slice(at + 1).map(({ box }) => box);
      await this.#measureImages(layer.marks);
      // The picture of a page must begin at the layer's corner.
      const islands = hasPage(layer.marks) ? [layer] : islandsOf(layer, (shown) => this.#boxOf(shown));
      const partsMax = islands.length + (sheet.kind === "extra" ? EXTRA_PATCHES_MAX : PATCHES_MAX);
      for (const part of this.#partsOf(islands, partsMax, 1)) {
        const { blob, pixels } = await this.#paint(part, "image/jpeg", hidden);
        patches.push({
          jpeg: blob,
          pixels,
          x: left + (part.box.x0 - sheet.view.x0) * across,
          y: top + (part.box.y0 - sheet.view.y0) * down,
          width: (pixels.width / part.scale) * across,
          height: (pixels.height / part.scale) * down,
        });
      }
    }
    return { width, height, patches, keepsSize: Boolean(sheet.paper) };
  }

  /**
   * Halves the islands until each part fits into one picture. Empty parts need none.
   * @param {Layer[]} islands @param {number} partsMax @param {number} detail @returns {Part[]}
   */
  #partsOf(islands, partsMax, detail) {
    const area = islands.reduce((sum, { box }) => sum + areaOf(box), 0);
    const affordable = Math.max(SCREEN_SCALE, Math.sqrt(SHEET_PIXELS / area));
    const parts = [];
    const open = [...islands];
    for (let next = open.pop(); next; next = open.pop()) {
      const { box } = next;
      const marks = next.marks.filter((shown) => meets(this.#boxOf(shown), box));
      if (!marks.length) continue;
      const least = Math.min(affordable, hasPage(marks) ? PNG_SCALE : PDF_SCALE);
      const scale = detail * this.#scaleOf(marks, least);
      const { width, height } = sizeOfBox(box);
      if (Math.max(width, height) * scale <= PATCH_SIDE_MAX) parts.push({ box, marks, scale });
      else open.push(...halvesOf(box, scale).map((half) => ({ box: half, marks })));
      if (parts.length > partsMax) return this.#partsOf(islands, partsMax, detail / 2);
    }
    this.detail = Math.min(this.detail, detail);
    return parts;
  }

  /** @param {Shown} shown */
  #boxOf(shown) {
    return /** @type {Box} */ (this.#scene.boxOf(keyOf(shown.operation)));
  }

  /** The scale at which the images keep all their pixels. @param {Shown[]} marks @param {number} least */
  #scaleOf(marks, least) {
    let scale = least;
    for (const { operation } of marks) {
      if (operation.kind !== "image") continue;
      const pixels = this.#sizes.get(operation.sha256);
      if (pixels) scale = Math.max(scale, pixels.width / operation.width, pixels.height / operation.height);
    }
    return scale;
  }

  /** From the top down, so that the lowest image is still decoded when painting begins. @param {Shown[]} marks */
  async #measureImages(marks) {
    for (const { operation } of marks.toReversed()) {
      if (operation.kind === "image" && !this.#sizes.has(operation.sha256)) await this.#decode(operation.sha256);
    }
  }

  /** @param {string} hash */
  async #decode(hash) {
    if (this.#image?.hash === hash) return;
    this.#image?.bitmap?.close();
    const file = this.#files.get(hash);
    const bitmap = file && (await createImageBitmap(new Blob([file])).catch(() => undefined));
    this.#image = { hash, bitmap };
    if (bitmap) this.#sizes.set(hash, { width: bitmap.width, height: bitmap.height });
    else if (file) this.undecoded.add(hash);
  }

  /**
   * The picture starts exactly at the box's corner, so the pixels of a page are copied and not resampled.
   * @param {Part} part @param {string} type of the file
   * @param {Box[]} hidden what later pictures cover. It stays white, because programs can take a PDF's pictures apart.
   */
  async #paint({ box, marks, scale }, type, hidden = []) {
    const size = sizeOfBox(box);
    const width = Math.max(1, Math.ceil(size.width * scale - EPSILON_PX));
    const height = Math.max(1, Math.ceil(size.height * scale - EPSILON_PX));
    const canvas = this.#canvas;
    if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height });
    const context = /** @type {OffscreenCanvasRenderingContext2D} */ (
      canvas.getContext("2d", { willReadFrequently: true })
    );
    context.resetTransform();
    context.globalAlpha = 1;
    context.fillStyle = "#fff";
    context.fillRect(0, 0, width, height);
    for (const shown of marks) {
      const { operation } = shown;
      if (operation.kind === "image") await this.#decode(operation.sha256);
      this.#painter.draw(context, shown, { scale, left: -box.x0 * scale, top: -box.y0 * scale });
      const isSliceOver = performance.now() > this.#sliceEnd;
      // A canvas puts off its painting, and holds on to an image until then.
      if (operation.kind === "image" || isSliceOver) context.getImageData(0, 0, 1, 1);
      if (isSliceOver) await this.#pause();
    }
    context.setTransform(scale, 0, 0, scale, 0, 0);
    context.globalAlpha = 1;
    context.fillStyle = "#fff";
    for (const cover of hidden) {
      // A pixel stays at the edge, so that no reader shows a gap.
      const { x0, y0, x1, y1 } = grown(cover, -1 / scale);
      context.fillRect(x0 - box.x0, y0 - box.y0, x1 - x0, y1 - y0);
    }
    const blob = await canvas.convertToBlob({ type, quality: 0.92 });
    return { blob, pixels: { width, height } };
  }

  /** A timer would wait for a second or more in a hidden tab. */
  async #pause() {
    const { port1, port2 } = new MessageChannel();
    await new Promise((resolve) => {
      port1.onmessage = resolve;
      port2.postMessage(null);
    });
    port1.close();
    this.#sliceEnd = performance.now() + SLICE_MS;
  }
}

/** @param {Shown[]} marks */
const hasPage = (marks) => marks.some((shown) => isPage(shown) || storedSizeOf(shown));

/** The halves overlap by a pixel, so that no reader shows a gap between them. @param {Box} box @param {number} scale @returns {Box[]} */
function halvesOf(box, scale) {
  const { width, height } = sizeOfBox(box);
  const half = Math.round((Math.max(width, height) * scale) / 2) / scale;
  const overlap = 1 / scale;
  if (width > height)
    return [
      { ...box, x1: box.x0 + half + overlap },
      { ...box, x0: box.x0 + half },
    ];
  return [
    { ...box, y1: box.y0 + half + overlap },
    { ...box, y0: box.y0 + half },
  ];
}

/** A sheet's size, the points per unit along both axes, and the corner of its view. A view lies in the middle of its paper. @param {Sheet} sheet */
function placementOf({ view, paper }) {
  const size = sizeOfBox(view);
  const { width, height } = paper ?? { width: size.width * POINTS_PER_UNIT, height: size.height * POINTS_PER_UNIT };
  const fitting = Math.min(width / size.width, height / size.height);
  const filling = Math.max(width / size.width, height / size.height);
  const fillsPaper =
    (size.width - ROUNDING_UNITS) * filling <= width && (size.height - ROUNDING_UNITS) * filling <= height;
  const across = fillsPaper ? width / size.width : fitting;
  const down = fillsPaper ? height / size.height : fitting;
  const left = (width - size.width * across) / 2;
  const top = (height - size.height * down) / 2;
  return { width, height, across, down, left, top };
}
