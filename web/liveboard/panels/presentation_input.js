// Decides whether a key, a tap or a swipe turns the presented page, or belongs to the pen.

import { isTyping, shortcutOf } from "../page/shortcuts.js";

/** @typedef {import("../page/commands.js").App} App */
/** @typedef {{turn: (step: number) => void, end: () => void, isOnPage: (event: PointerEvent) => boolean}} Controls */

/** The hand turns pages. */
export const PRESENTING_TOOLS = ["hand", "pen", "highlighter", "eraser"];
const PRESENTING_COMMANDS = ["undo", "redo", "thinner", "broader"];
const KEY_STEPS = /** @type {Record<string, number>} */ ({
  ArrowRight: 1,
  ArrowDown: 1,
  PageDown: 1,
  " ": 1,
  Enter: 1,
  ArrowLeft: -1,
  ArrowUp: -1,
  PageUp: -1,
  Backspace: -1,
  Home: -Infinity,
  End: Infinity,
});
const TAP_PX = 10;
const SWIPE_PX = 60;
/** A hand that rests on the screen and slides is slower than this. */
const SWIPE_MS = 1000;
/** A tap in this share of the width, from the left, goes back. */
const BACK_SHARE = 1 / 4;

/** @param {Controls} controls @param {AbortSignal} signal */
export function listenToKeys({ turn, end }, signal) {
  /** @param {KeyboardEvent} event */
  function take(event) {
    if (isTyping(event.target) || belongsToBoard(event)) return;
    // The board's other shortcuts would act on things that are out of sight.
    event.stopImmediatePropagation();
    const pressesButton = event.target instanceof HTMLButtonElement && [" ", "Enter"].includes(event.key);
    if (pressesButton || event.ctrlKey || event.metaKey || event.altKey) return;
    const step = KEY_STEPS[event.key];
    // A clicker's start button sends F5, which would reload the page.
    if (step || event.key === "Escape" || event.key === "F5") event.preventDefault();
    if (step) turn(step);
    else if (event.key === "Escape") end();
  }
  addEventListener("keydown", take, { signal, capture: true });
}

/** @param {KeyboardEvent} event */
function belongsToBoard(event) {
  const { tool = "", command = "", colour } = shortcutOf(event) ?? {};
  return PRESENTING_TOOLS.includes(tool) || PRESENTING_COMMANDS.includes(command) || colour !== undefined;
}

/** @param {App} app @param {Controls} controls @param {AbortSignal} signal */
export function listenToPointers({ editor, frame }, { turn, isOnPage }, signal) {
  /** The press that may turn the page. @type {PointerEvent | null} */
  let press = null;
  const isTurning = () => editor.tool === "hand" || !editor.canEdit;
  const isOnBoard = (/** @type {Event} */ { target }) => target === frame || target instanceof HTMLCanvasElement;

  /** @param {PointerEvent} event */
  function beforeTool(event) {
    press = null;
    if (!isOnBoard(event)) return;
    // A stylus writes at once.
    if (event.pointerType === "pen" && editor.canEdit && editor.tool === "hand") editor.choose("pen");
    if (!isTurning()) return;
    event.stopPropagation();
    if (event.button === 0) press = event;
  }

  /** A finger that no tool has taken may swipe: beside the page, as a second finger, or once a stylus is in use. @param {PointerEvent} event */
  function afterTool(event) {
    if (isOnBoard(event) && event.pointerType === "touch" && !editor.isDown) press = event;
  }

  /** @param {PointerEvent} event */
  function lift(event) {
    if (event.pointerId !== press?.pointerId) return;
    const dx = event.clientX - press.clientX;
    const dy = event.clientY - press.clientY;
    const isQuick = event.timeStamp - press.timeStamp < SWIPE_MS;
    press = null;
    const isSwipe = Math.abs(dx) > Math.max(SWIPE_PX, 2 * Math.abs(dy)) && (isQuick || isTurning());
    if (isSwipe) turn(dx < 0 ? 1 : -1);
    else if (isTurning() && Math.hypot(dx, dy) < TAP_PX) turn(event.clientX < BACK_SHARE * innerWidth ? -1 : 1);
  }

  /** The eraser must not reach the hidden neighbours of the page. @param {PointerEvent} event */
  function keepEraserOnPage(event) {
    const isErasing = editor.tool === "eraser" || event.buttons > 1;
    if (isErasing && !isOnPage(event)) event.stopPropagation();
  }

  /** @param {Event} event */
  function ignore(event) {
    if (!isOnBoard(event)) return;
    event.preventDefault();
    event.stopPropagation();
  }

  const early = { signal, capture: true };
  frame.addEventListener("pointerdown", beforeTool, early);
  frame.addEventListener("pointerdown", afterTool, { signal });
  frame.addEventListener("pointermove", keepEraserOnPage, early);
  frame.addEventListener("pointerup", lift, { signal });
  // A swipe beside the page must not become a fling either. See `Pointers`.
  frame.addEventListener("touchmove", ignore, { ...early, passive: false });
  for (const name of ["dblclick", "contextmenu"]) frame.addEventListener(name, ignore, early);
}
