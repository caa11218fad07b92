// Pages of one board for tests in Node: the real editor, tools and replica, without canvases or a socket.

import { Others } from "../../web/liveboard/client/presence.js";
import { encodePreview } from "../../web/liveboard/client/previews.js";
import { Replica } from "../../web/liveboard/client/replica.js";
import { UndoHistory } from "../../web/liveboard/client/undo_history.js";
import { compareRanks } from "../../web/liveboard/core/features.js";
import { keyOf } from "../../web/liveboard/core/operations.js";
import { put } from "../../web/liveboard/editor/clipboard.js";
import { EditorState } from "../../web/liveboard/editor/editor_state.js";
import { Previewer } from "../../web/liveboard/editor/previewer.js";
import { SelectTool } from "../../web/liveboard/editor/tools/select.js";
import { Bindings } from "../../web/liveboard/geometry/bindings.js";
import { united } from "../../web/liveboard/geometry/boxes.js";
import { Scene } from "../../web/liveboard/geometry/scene.js";
import { View } from "../../web/liveboard/geometry/view.js";

/** @typedef {import("../../web/liveboard/core/types.d.ts").Shown} Shown */
/** @typedef {import("../../web/liveboard/editor/editor_state.js").Tool} Tool */
/** @typedef {import("../../web/liveboard/editor/editor_state.js").Spot} Spot */
/** @typedef {[number, number]} Point */

/** Every letter is half as wide as high. @param {string} text @param {number} size */
const measure = (text, size) => (text.length * size) / 2;

export class Desk extends EventTarget {
  others = new Others();
  undoHistory = new UndoHistory();
  role = 1;
  mayChangeOthers = true;
  title = "";
  scene = new Scene(measure);
  bindings = new Bindings(measure);
  view = Object.assign(new View(), { width: 1280, height: 800 });
  /** @type {Map<string, Shown | undefined>} */
  #previewed = new Map();
  #previewer;

  /** @param {string} digit of the site */
  constructor(digit) {
    super();
    this.replica = new Replica(() => ({ site: digit.repeat(16), token: digit.repeat(32) }));
    const stage = {
      scene: this.scene,
      bindings: this.bindings,
      measure,
      renderer: { picture: () => new Promise(() => {}) },
      around: (/** @type {string[]} */ keys) => united([...keys].flatMap((key) => this.scene.boxOf(key) ?? [])),
      preview: (/** @type {Map<string, Shown | undefined>} */ marks) => {
        this.#previewed = marks;
      },
      overrideAppearance() {},
      restoreAppearance() {},
    };
    this.editor = new EditorState(/** @type {any} */ (this), this.view, /** @type {any} */ (stage));
    this.select = new SelectTool(this.editor, () => {});
    this.#previewer = new Previewer(this.editor);
  }

  /** @param {string} site */
  isMine(site) {
    return site === this.replica.identity.site;
  }

  /** @param {import("../../web/liveboard/core/types.d.ts").Body[]} bodies @param {number} [lamport] */
  doAll(bodies, lamport) {
    const made = bodies.map((body, at) => this.replica.make(body, at ? undefined : lamport));
    this.#show(new Set(made.flatMap(({ changed }) => [...changed])));
    return made.map(({ entry }) => keyOf(entry.operation));
  }

  /** Makes and selects marks as a file has them. @param {any[]} marks @returns {string[]} their keys */
  add(...marks) {
    put(this.editor, marks);
    return [...this.editor.selected];
  }

  /** Saves this page's operations, and brings them to the other pages. @param {Desk[]} others */
  save(...others) {
    const operations = this.replica.unsaved.map(({ bytes }) => ({ receipt: "", bytes }));
    for (const desk of [this, ...others]) {
      desk.#show(desk.replica.receive({ type: "committed", rev: desk.replica.rev + 1, operations }).changed);
    }
  }

  /** Sends the preview as presence does. @param {Desk} other */
  tell(other) {
    const inks = [encodePreview(this.editor.preview)];
    other.others.moved({ moves: [{ person: 7, state: new Uint8Array(), inks }] }, 0);
  }

  /** The marks on the screen, the lowest first. */
  drawn() {
    this.#previewer.update(true);
    const all = new Map([...this.scene.marks()].map((shown) => [keyOf(shown.operation), shown]));
    return [...new Map([...all, ...this.#previewed]).values()].flatMap((shown) => shown ?? []).sort(compareRanks);
  }

  /** The pointer over a point of the board. @param {Point} point @param {Partial<Spot>} [keys] @returns {Spot} */
  spot(point, keys = {}) {
    const [left, top] = this.view.toCanvas(...point);
    const [x, y] = this.view.toBoard(left, top);
    const plain = { pressure: 0.5, time: 0, isPen: false, isMany: false, isStraight: false, isCopy: false };
    return { x, y, left, top, ...plain, ...keys };
  }

  /**
   * Presses and drags; the result drops.
   * @param {Point} from @param {Point} to @param {Partial<Spot>} [keys] @param {Tool} [tool]
   */
  hold(from, to, keys = {}, tool = this.select) {
    tool.press(this.spot(from, keys));
    tool.drag([this.spot([from[0] + 30 / this.view.scale, from[1]], keys)]);
    tool.drag([this.spot(to, keys)]);
    return () => tool.lift(this.spot(to, keys));
  }

  /** @param {Set<string>} keys */
  #show(keys) {
    for (const [key, shown] of this.bindings.looks(keys, this.replica.picture)) this.scene.put(key, shown);
  }
}
