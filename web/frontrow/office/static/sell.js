// The desk: the number of chosen places, and a choice of reductions for each ticked seat.

import { keepRehearsalTick } from "./sell-rehearsal.js";
import { Total } from "./sell-total.js";

const form = /** @type {HTMLFormElement | null} */ (document.querySelector("form.sell"));
const total = form?.querySelector("#sell-total") ? new Total(form) : null;
const count = document.querySelector("#sell-count");
/** @type {Map<HTMLInputElement, HTMLSelectElement>} by the box of each ticked seat that has reductions */
const choices = new Map();
const seats = /** @type {HTMLInputElement[]} */ ([...document.querySelectorAll("input[name=seat]:enabled")]);
const forAll = /** @type {HTMLSelectElement | null} */ (document.querySelector("#all-reductions"));
let lastTicked = -1;

/** With Shift, a click also sets the seats back to the last click. @param {MouseEvent} event */
function tickRun(event) {
  const seat = /** @type {HTMLInputElement} */ (event.target);
  const at = seats.indexOf(seat);
  if (event.shiftKey && lastTicked >= 0) {
    for (const each of seats.slice(Math.min(at, lastTicked), Math.max(at, lastTicked) + 1)) each.checked = seat.checked;
  }
  lastTicked = at;
}

/** @param {HTMLSelectElement} select @param {string | undefined} name a reduction, if the seat's category has it */
function choose(select, name) {
  select.selectedIndex = Math.max([...select.options].findIndex(({ value }) => value === name), 0);
}

/** @param {HTMLInputElement} seat */
function offerReductions(seat) {
  if (!seat.checked) {
    choices.get(seat)?.parentElement?.remove();
    choices.delete(seat);
    return;
  }
  const template = document.querySelector(`template[data-tier="${seat.dataset["tier"]}"]`);
  if (choices.has(seat) || !(template instanceof HTMLTemplateElement)) return;
  const label = /** @type {DocumentFragment} */ (template.content.cloneNode(true));
  const select = /** @type {HTMLSelectElement} */ (label.querySelector("select"));
  label.querySelector("span")?.append(seat.dataset["name"] ?? "");
  select.name = `reduction-${seat.value}`;
  choose(select, seat.defaultChecked ? seat.dataset["reduction"] : forAll?.value);
  document.querySelector("#sell-reductions")?.append(label);
  choices.set(seat, select);
}

function show() {
  if (!form || !count) return;
  for (const seat of seats) if (seat.dataset["tier"]) offerReductions(seat);
  let places = seats.filter((seat) => seat.checked).length;
  for (const input of /** @type {NodeListOf<HTMLInputElement>} */ (form.querySelectorAll("input[name^=area-]"))) {
    places += Math.max(Math.floor(input.valueAsNumber) || 0, 0);
  }
  forAll?.parentElement?.toggleAttribute("hidden", choices.size < 2 && !forAll.value);
  count.textContent = (form.dataset["count"] ?? "").replace("{count}", String(places));
  void total?.update(places);
}

for (const seat of seats) seat.addEventListener("click", tickRun);
forAll?.addEventListener("input", () => {
  for (const select of choices.values()) choose(select, forAll.value);
});
if (form && total) keepRehearsalTick(form);
form?.addEventListener("input", show);
// Going back restores the ticks after this script has run.
addEventListener("pageshow", show);
show();
