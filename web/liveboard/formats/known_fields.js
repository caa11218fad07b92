// The fields that the readers understand, or that hold nothing of a drawing. An import reports every other field.

import { FEATURES } from "../core/properties.js";

const NAMES_MAX = 5;
const NAME_LETTERS_MAX = 24;

/** @param {string[]} lines of names */
const names = (...lines) => new Set(lines.join(" ").split(" "));

export const EXCALIDRAW = {
  file: names("type version source elements appState files libraryItems library"),
  element: names(
    "id type x y width height angle strokeColor backgroundColor fillStyle strokeWidth strokeStyle roundness roughness",
    "opacity isDeleted groupIds frameId link locked customData name fileId scale crop points pressures simulatePressure",
    "text originalText fontSize fontFamily textAlign verticalAlign containerId autoResize lineHeight",
    "startBinding endBinding startArrowhead endArrowhead elbowed",
    // Excalidraw's bookkeeping, and what follows from the fields above.
    "seed version versionNonce index updated status boundElements lastCommittedPoint",
    "fixedSegments startIsSpecial endIsSpecial polygon",
    // Earlier versions, and the plugin for Obsidian.
    "strokeSharpness boundElementIds baseline font rawText hasTextLink",
  ),
};

export const TLDRAW = {
  /** The later ones are the state of an editor. */
  records: names(
    "document page shape binding asset user",
    "camera instance instance_page_state instance_presence pointer user_document user_presence",
  ),
  shape: names("id typeName type x y rotation index parentId isLocked opacity props meta"),
  props: names(
    "w h growY scale scaleX scaleY size color labelColor fill dash font align textAlign verticalAlign autoSize",
    "text richText url name geo kind start end bend arrowheadStart arrowheadEnd labelPosition elbowMidPoint",
    "points handles spline segments isClosed isPen assetId crop flipX flipY altText textFirstEditedBy",
    // The state of an editor.
    "isComplete fontSizeAdjustment playing autoplay time",
  ),
};

export const LIVEBOARD = {
  // The second line is what a copied selection adds.
  file: names("format title rev digest polls marks images", "type version source elements appState files lacks cut"),
  set: names("words points start end groupName attachments", ...Object.keys(FEATURES)),
  mark: names(
    "kind id set color size opacity fill tool points pressures form x0 y0 x1 y1",
    "x y width height text type sha256 fileBytes",
  ),
};

/** Whether a value holds anything. @param {unknown} value */
export const hasContent = (value) =>
  typeof value === "object" && value ? Object.keys(value).length > 0 : Boolean(value);

/** Collects the unknown fields of a file, so that they take a single entry of the report. */
export class UnknownFields {
  /** @type {Set<string>} */
  #names = new Set();
  #count = 0;

  /** @param {unknown} record @param {Set<string>} known */
  check(record, known) {
    if (typeof record !== "object" || !record || Array.isArray(record)) return;
    for (const [name, value] of Object.entries(record)) {
      if (known.has(name) || !hasContent(value)) continue;
      this.#names.add(name.slice(0, NAME_LETTERS_MAX));
      this.#count += 1;
    }
  }

  /** @returns {{what: string, count: number}[]} */
  get losses() {
    if (!this.#count) return [];
    const quoted = [...this.#names].slice(0, NAMES_MAX).map((name) => `"${name}"`);
    const more = this.#names.size > NAMES_MAX ? " and others" : "";
    return [
      { what: `the unknown field${quoted.length > 1 ? "s" : ""} ${quoted.join(", ")}${more}`, count: this.#count },
    ];
  }
}
