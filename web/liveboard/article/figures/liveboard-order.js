// The figure of five messages that the reader reorders, repeats and holds back. The list in the page is its state.

import { one, svg, write } from "/assets/dom.js";
import { fromPlugin } from "/assets/from-plugin.js";
import { orderFigure } from "./liveboard-order-run.js";

/** How far a dragged row must reach into its neighbour before they swap. */
const EDGE_PX = 8;

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  const run = await orderFigure(fromPlugin);
  const list = one(".messages", HTMLElement, figure.root);

  function draw() {
    const arrivals = rowsOf(list).map((row) => ({
      message: Number(row.dataset.message),
      isCopy: "copy" in row.dataset,
      isHeld: buttonOf(row, "hold").ariaPressed === "true",
    }));
    const { screens, narration } = run(arrivals);
    screens.forEach(({ shapes, digest, verdict }, at) => {
      const screen = one(`.screen:nth-child(${at + 1})`, HTMLElement, figure.root);
      one("g", SVGElement, screen).replaceChildren(...shapes.map((shape) => svg("path", shape)));
      write(one("code", HTMLElement, screen), digest);
      const mark = one("[data-compared]", HTMLElement, screen);
      mark.dataset.compared = verdict;
      write(mark, verdict);
    });
    write(one(".narration", HTMLElement, figure.root), narration);
    figure.showLive();
  }

  figure.root.addEventListener("click", ({ target }) => {
    const button = target instanceof Element ? target.closest("button") : null;
    if (button === null) return;
    const row = button.closest("li");
    if (row) changeRow(list, row, button);
    else reorder(list, button.name === "shuffle");
    draw();
  });
  followDrags(list, draw);
}

/** @param {HTMLElement} list */
const rowsOf = (list) => [...list.querySelectorAll("li")];
/** @param {HTMLElement} row @param {string} name */
const buttonOf = (row, name) => one(`[name=${name}]`, HTMLButtonElement, row);

/**
 * The neighbour moves, and not the row itself, so that the button keeps the focus.
 * @param {HTMLElement} list @param {HTMLElement} row @param {HTMLButtonElement} button
 */
function changeRow(list, row, button) {
  if (button.name === "earlier" && row.previousElementSibling) row.after(row.previousElementSibling);
  else if (button.name === "later" && row.nextElementSibling) row.before(row.nextElementSibling);
  else if (button.name === "hold") button.ariaPressed = String(button.ariaPressed !== "true");
  else if (button.name === "repeat") toggleCopy(list, String(row.dataset.message));
}

/** A message has at most one copy, which starts at the end of the list. @param {HTMLElement} list @param {string} message */
function toggleCopy(list, message) {
  const original = one(`[data-message="${message}"]:not([data-copy])`, HTMLElement, list);
  const copy = list.querySelector(`[data-message="${message}"][data-copy]`);
  buttonOf(original, "repeat").ariaPressed = String(copy === null);
  if (copy) {
    copy.remove();
    buttonOf(original, "repeat").focus();
    return;
  }
  const row = /** @type {HTMLElement} */ (original.cloneNode(true));
  row.dataset.copy = "";
  buttonOf(row, "hold").ariaPressed = "false";
  one(".words", HTMLElement, row).append(" (copy)");
  one("[role=group]", HTMLElement, row).ariaLabel += " (copy)";
  list.append(row);
}

/** Shuffles the rows, or restores the messages as they were sent. @param {HTMLElement} list @param {boolean} isShuffle */
function reorder(list, isShuffle) {
  const rows = rowsOf(list);
  if (isShuffle) {
    while (rows.length) list.append(...rows.splice(Math.floor(Math.random() * rows.length), 1));
    return;
  }
  const originals = rows.filter((row) => !("copy" in row.dataset));
  list.replaceChildren(...originals.sort((row, other) => Number(row.dataset.message) - Number(other.dataset.message)));
  for (const button of list.querySelectorAll("[aria-pressed]")) button.ariaPressed = "false";
}

/**
 * A row follows the pointer that holds its words. Its neighbours move, because a moved element loses the pointer.
 * @param {HTMLElement} list @param {() => void} onMoved
 */
function followDrags(list, onMoved) {
  /** @type {HTMLElement | null} */
  let dragged = null;
  list.addEventListener("pointerdown", (event) => {
    const words = event.target instanceof Element && event.button === 0 ? event.target.closest(".words") : null;
    dragged = words?.closest("li") ?? null;
    dragged?.setPointerCapture(event.pointerId);
    dragged?.classList.add("dragged");
  });
  list.addEventListener("pointermove", ({ clientY }) => {
    while (dragged) {
      const { previousElementSibling: above, nextElementSibling: below } = dragged;
      if (above && clientY < above.getBoundingClientRect().bottom - EDGE_PX) dragged.after(above);
      else if (below && clientY > below.getBoundingClientRect().top + EDGE_PX) dragged.before(below);
      else return;
      onMoved();
    }
  });
  list.addEventListener("lostpointercapture", ({ target }) => {
    if (target !== dragged) return;
    dragged?.classList.remove("dragged");
    dragged = null;
  });
}
