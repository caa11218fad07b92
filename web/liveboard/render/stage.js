// The two canvases, with their scene, fonts and images.

import { united } from "../geometry/boxes.js";
import { authorOf } from "../geometry/labels.js";
import { measureIn } from "../geometry/text_layout.js";
import { loadFonts } from "./fonts.js";
import { Looks } from "./looks.js";
import { Painter } from "./painter.js";
import { Renderer } from "./renderer.js";
import { Scene } from "../geometry/scene.js";
import { Bindings } from "../geometry/bindings.js";
import { Tiles } from "./tiles.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/view.js").View} View */

export class Stage extends EventTarget {
  font = "sans-serif";
  /** The light theme's colours, which the canvases keep in every theme. */
  voice = "#0c8577";
  paper = "#fffdf9";
  /** Texts that wait for their letters, and how often some have come. */
  fontsPending = 0;
  #fontsLoaded = 0;
  /** Those that texts have had so far. @type {Set<string>} */
  #letters = new Set();
  /** @type {Map<string, ImageBitmap>} */
  #images = new Map();
  /** The marks of the scene that are images. @type {Set<string>} */
  imageKeys = new Set();
  renderer = new Renderer();
  #tiles;
  #marks;
  #above;
  #view;
  #measure = measureIn("sans-serif");

  /** Dispatches `tiles` and `fonts` when they arrive. @param {HTMLCanvasElement} marks @param {HTMLCanvasElement} above @param {View} view */
  constructor(marks, above, view) {
    super();
    this.#marks = marks;
    this.#above = above;
    this.#view = view;
    this.painter = new Painter(this.font, this.measure, (sha256) => this.#images.get(sha256));
    this.scene = new Scene(this.measure);
    this.bindings = new Bindings(this.measure);
    this.#tiles = new Tiles(this.renderer, this.painter, (key) => this.scene.get(key), () => this.dispatchEvent(new Event("tiles")));
    this.looks = new Looks(this, this.#tiles);
    this.#applyFonts();
  }

  /** @type {import("../geometry/text_layout.js").Measure} */
  measure = (text, size) => this.#measure(text, size);

  /** Measures and draws all texts with the fonts that are loaded now. */
  #applyFonts() {
    // Chromium remembers what a canvas drew under a list of fonts, also once more letters have come: a name that no font
    // has makes it another list.
    const font = `${getComputedStyle(this.#marks).fontFamily}, "${this.#fontsLoaded}"`;
    this.font = this.painter.font = font;
    this.#measure = measureIn(font);
    this.renderer.setFont(font);
    this.#tiles.invalidateAll();
    this.scene.remeasure();
  }

  resize() {
    const { clientWidth, clientHeight } = this.#above;
    const ratio = devicePixelRatio || 1;
    for (const canvas of [this.#marks, this.#above]) {
      canvas.width = Math.round(clientWidth * ratio);
      canvas.height = Math.round(clientHeight * ratio);
    }
    Object.assign(this.#view, { width: clientWidth, height: clientHeight, ratio });
  }

  /** Shows another picture, as of another time. @param {{get: (key: string) => Shown | undefined, shown: () => Iterable<Shown>}} picture */
  become(picture) {
    this.put(this.scene.differences([...picture.shown()].map((shown) => this.bindings.look(shown, picture))));
  }

  /** Takes over how marks look. @param {Map<string, Shown | undefined>} marks */
  put(marks) {
    const changes = [...marks].flatMap(([key, shown]) => this.scene.put(key, shown));
    for (const [key, shown] of marks) {
      if (shown?.operation.kind === "image") this.imageKeys.add(key);
      else this.imageKeys.delete(key);
    }
    this.renderer.put(marks);
    this.#tiles.change(changes);
    this.looks.follow(marks.keys());
    this.#fetchFonts(marks);
  }

  /** Draws marks as gestures would leave them, until the next call. The scene stays as it is. @param {Map<string, Shown | undefined>} marks */
  preview(marks) {
    this.looks.preview(marks);
    this.#fetchFonts(marks);
  }

  /** Whether the tiles of the last frame were up to date. */
  get isWhole() {
    return this.#tiles.isWhole;
  }

  /** @param {Map<string, Shown | undefined>} marks */
  #fetchFonts(marks) {
    const words = [...marks.values()].map((shown) => (shown?.operation.kind === "text" ? shown.operation.text + authorOf(shown) : (shown?.features?.words ?? ""))).join("");
    const fresh = [...new Set(words)].filter((letter) => !this.#letters.has(letter));
    if (fresh.length) void this.#await(fresh);
  }

  /** Draws texts anew when letters had to be loaded, here or in the worker. @param {string[]} letters */
  async #await(letters) {
    for (const letter of letters) this.#letters.add(letter);
    this.fontsPending += 1;
    const text = letters.join("");
    const areNew = await Promise.all([loadFonts(text), this.renderer.letters(text)]);
    this.fontsPending -= 1;
    if (areNew.includes(true)) {
      this.#fontsLoaded += 1;
      this.#applyFonts();
      this.dispatchEvent(new Event("fonts"));
    }
    this.dispatchEvent(new Event("tiles"));
  }

  /**
   * Shows marks otherwise than they are, until `restoreAppearance` or until they are deleted.
   * @param {Iterable<string>} keys
   * @param {(shown: Shown) => Shown | undefined} look
   */
  overrideAppearance(keys, look) {
    this.looks.override([...keys].filter((key) => this.scene.get(key)), look);
    this.dispatchEvent(new Event("tiles"));
  }

  restoreAppearance() {
    this.looks.restore();
    this.dispatchEvent(new Event("tiles"));
  }

  /** Replaces or frees the pixels of an image. @param {string} sha256 @param {ImageBitmap} [bitmap] @param {Box[]} [boxes] where it shows */
  image(sha256, bitmap, boxes = []) {
    this.#images.get(sha256)?.close();
    if (bitmap) this.#images.set(sha256, bitmap);
    else this.#images.delete(sha256);
    this.renderer.image(sha256, bitmap);
    this.#tiles.invalidate(boxes);
    this.dispatchEvent(new Event("tiles"));
  }

  /** The box around marks; null when none of them shows. @param {Iterable<string>} keys */
  around(keys) {
    return united([...keys].flatMap((key) => this.scene.boxOf(key) ?? []));
  }

  /** Draws the lower canvas; whether it shows the board as it is. */
  drawMarks() {
    this.looks.draw(contextOf(this.#marks), this.#view);
    return this.#tiles.isWhole;
  }

  /** The upper canvas, empty, in CSS pixels. */
  clearAbove() {
    const context = contextOf(this.#above);
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, this.#above.width, this.#above.height);
    return context;
  }
}

/** @param {HTMLCanvasElement} canvas */
const contextOf = (canvas) => /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
