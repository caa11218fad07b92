// The sum of what is chosen at the desk, and a choice of reductions for each ticked seat.

const form = /** @type {HTMLFormElement | null} */ (document.querySelector("form.sell"));
const total = /** @type {HTMLOutputElement | null} */ (document.querySelector("#sell-total"));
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
  let [places, sum] = [0, 0];
  for (const input of /** @type {NodeListOf<HTMLInputElement>} */ (form.querySelectorAll("input[data-price]"))) {
    const quantity = input.type === "checkbox" ? Number(input.checked) : Math.max(Math.floor(input.valueAsNumber) || 0, 0);
    if (input.dataset["tier"]) offerReductions(input);
    places += quantity;
    sum += quantity * Number(choices.get(input)?.selectedOptions[0]?.dataset["price"] ?? input.dataset["price"]);
  }
  form.querySelector("[name=seen_price]")?.setAttribute("value", String(sum));
  forAll?.parentElement?.toggleAttribute("hidden", choices.size < 2 && !forAll.value);
  const isFree = new FormData(form).get("method") === "free";
  const decimals = Number(form.dataset["decimals"]);
  count.textContent = (form.dataset["count"] ?? "").replace("{count}", String(places));
  if (total) total.value = places ? `${((isFree ? 0 : sum) / 10 ** decimals).toFixed(decimals).replace(".", document.documentElement.lang === "en" ? "." : ",")} ${total.dataset["currency"]}` : "–";
}

for (const seat of seats) seat.addEventListener("click", tickRun);
forAll?.addEventListener("input", () => {
  for (const select of choices.values()) choose(select, forAll.value);
});
form?.addEventListener("input", show);
// Going back restores the ticks after this script has run.
addEventListener("pageshow", show);
show();
