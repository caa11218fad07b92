// One double click does one thing. Every page loads this module, which drops the further clicks of a double click on a
// button, wherever they land: the first one may have opened a dialog, or moved the next row under the pointer.
// A button that people press in quick succession, such as Undo, has `data-repeats` on itself or around it.

const BUTTONS = "button, a.button, input[type=submit], [data-once]";
const REPEATING = "[data-repeats], [aria-expanded]";
/** Phones also count two quick taps on neighbouring buttons as a double click. */
const NEAR_PX = 24;

/** The first click, and the button that it has pressed. @type {{x: number, y: number, button: Element | null, repeats: boolean}} */
let first = { x: 0, y: 0, button: null, repeats: false };

/** @param {MouseEvent} event */
function dropRepeat(event) {
  const { detail: count, x, y } = event;
  const button = event.target instanceof Element ? event.target.closest(BUTTONS) : null;
  const repeats = Boolean(button?.closest(REPEATING));
  if (count === 1) first = { x, y, button, repeats };
  // The keyboard and scripts click with the count 0.
  if (count < 2 || (first.repeats && repeats) || !(first.button || button)) return;
  if (button !== first.button && Math.hypot(x - first.x, y - first.y) > NEAR_PX) return;
  event.preventDefault();
  event.stopImmediatePropagation();
}

// The second press must not take the focus either, or Enter would confirm what it has landed on.
for (const type of /** @type {const} */ (["mousedown", "click"])) addEventListener(type, dropRepeat, { capture: true });
