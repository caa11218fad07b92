// The controls that break things: what arrives, the connection, the server; and drawing on both sides of the break.

import { inWords } from "/assets/fetch.js";
import { newSeed, seeded } from "/assets/random.js";
import { Board } from "../client/board.js";
import { byId, fieldById } from "../page/elements.js";
import { askBoard } from "../page/address.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Stroke} Stroke */

const STROKES = 20;
const STROKE_EVERY_MS = 90;
/** So long the second client stays after its last stroke. */
const SECOND_STAYS_MS = 15_000;
const SEED_MAX = 999_999_999;

/** @param {EditorState} editor @param {ReturnType<typeof import("../page/address.js").placeOf>} place */
export function setUpFaults(editor, place) {
  const { link } = editor.board;
  const buttons = /** @type {NodeListOf<HTMLButtonElement>} */ (document.querySelectorAll("[data-break]"));
  /** @param {string} none what to say when nothing is broken */
  const note = (none) => {
    const on = [...buttons].filter((each) => each.getAttribute("aria-pressed") === "true");
    byId("break-note").textContent = on.length ? `On now: ${on.map((each) => each.querySelector("small")?.textContent).join("; ")}.` : none;
  };
  /** @param {HTMLButtonElement} button @param {boolean} on */
  const set = (button, on) => {
    button.setAttribute("aria-pressed", String(on));
    link.setFault(/** @type {"delay" | "shuffle" | "duplicate" | "cut"} */ (button.dataset.break), on);
  };
  for (const button of buttons) {
    button.addEventListener("click", () => {
      set(button, button.getAttribute("aria-pressed") !== "true");
      note("");
    });
  }
  byId("heal").addEventListener("click", () => {
    for (const button of buttons) if (button.getAttribute("aria-pressed") === "true") set(button, false);
    note("Healed.");
  });
  byId("kill").addEventListener("click", () => void kill(editor.board, note));
  const seedField = fieldById("seed");
  /** @param {number} seed */
  const useSeed = (seed) => {
    seedField.value = String(seed);
    link.chance = seeded(seed);
  };
  let isSeedChosen = place.seed !== null;
  useSeed(place.seed ?? newSeed());
  seedField.addEventListener("input", () => (isSeedChosen = true));
  byId("draw-both").addEventListener("click", () => {
    if (!isSeedChosen) useSeed(newSeed());
    void drawBoth(editor, place, Number(seedField.value) || 0, note);
  });
  byId("seed-form").addEventListener("submit", (event) => {
    event.preventDefault();
    const seed = Math.min(Math.max(Number.parseInt(seedField.value, 10) || 0, 0), SEED_MAX);
    useSeed(seed);
    isSeedChosen = true;
    const address = new URL(location.href);
    address.searchParams.set("seed", String(seed));
    history.replaceState(history.state, "", address);
    note(`Shuffles now use seed ${seed}. The address includes it.`);
  });
}

/** @param {Board} board @param {(words: string) => void} note */
async function kill(board, note) {
  try {
    await askBoard(board, "/crash", { method: "POST", body: {} });
    note("Killed. The server dropped this board’s memory, sockets and unsaved changes. Screens reconnect and send those changes again.");
  } catch (error) {
    note(inWords(error));
  }
  byId("break-note").scrollIntoView({ block: "nearest" });
}

/**
 * Strokes of the seed, here and by a second client with a connection of its own, at once: the one goes on where the other
 * is cut off.
 * @param {EditorState} editor @param {ReturnType<typeof import("../page/address.js").placeOf>} place @param {number} seed
 * @param {(words: string) => void} note
 */
async function drawBoth(editor, place, seed, note) {
  const { board } = editor;
  if (board.role === 0) return note("This link is view-only.");
  const second = new Board(place.socket, async () => ({ state: "offline", words: "" }), { ...board.person, name: "Second client", color: 0xb97300 });
  second.link.connect();
  const [here, there] = [strokes(editor, seeded(seed), 0x0c8577), strokes(editor, seeded(seed + 1), 0xb97300)];
  for (let at = 0; at < STROKES; at += 1) {
    board.do(/** @type {Stroke} */ (here[at]));
    second.do(/** @type {Stroke} */ (there[at]));
    await new Promise((done) => setTimeout(done, STROKE_EVERY_MS));
  }
  note(`${STROKES} strokes here, ${STROKES} by the second client, from seed ${seed}.`);
  setTimeout(() => second.link.setFault("cut", true), SECOND_STAYS_MS);
}

/** Curves across what one sees. @param {EditorState} editor @param {() => number} chance @param {number} color @returns {Stroke[]} */
function strokes({ view }, chance, color) {
  const { x, y, width, height } = view.box;
  return Array.from({ length: STROKES }, () => {
    const [left, top, turn, bend] = [x + width * (0.15 + 0.7 * chance()), y + height * (0.15 + 0.7 * chance()), 2 * Math.PI * chance(), 0.4 * (chance() - 0.5)];
    const [points, pressures] = [/** @type {number[]} */ ([]), /** @type {number[]} */ ([])];
    for (let at = 0, [px, py, way] = [left, top, turn]; at < 24; at += 1, px += 64 * Math.cos(way), py += 64 * Math.sin(way), way += bend) {
      points.push(Math.round(px), Math.round(py));
      pressures.push(Math.round(60 + 130 * Math.sin((Math.PI * at) / 23)));
    }
    return { kind: "stroke", tool: "pen", color, size: 36, opacity: 100, points, pressures };
  });
}
