// The API page: renders /openapi.json by system, and keeps the filter and the chosen operation in the address.

import { ProblemNote } from "/assets/components/problem-note.js";
import { one, write } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { counted } from "/assets/format.js";
import { groups } from "./openapi.js";
import { System } from "./system.js";

/** The host's few operations come last, and are open from the start. */
const HOST = "host";
/** Safari refuses more than 100 changes of the address in 10 s. */
const ADDRESS_PAUSE_MS = 150;

const place = one("#operations", HTMLElement);
const field = one("#api-filter", HTMLInputElement);
/** @type {System[]} */
let systems = [];
/** @type {ReturnType<typeof setTimeout> | undefined} */
let pendingAddress;

show().catch((error) => {
  place.replaceChildren();
  write(one("#api-count", HTMLElement), "");
  one("problem-note", ProblemNote).show(error);
});

async function show() {
  const { data: api } = await requestJson("/openapi.json");
  /** @type {{name: string, title: string, summary: string}[]} */
  const known = JSON.parse(place.dataset.systems ?? "[]");
  const bySystem = groups(api);
  const caller = await callerOf(bySystem.has("gateway"));
  systems = [...bySystem]
    .sort(([first], [second]) => Number(first === HOST) - Number(second === HOST) || first.localeCompare(second))
    .map(([name, operations]) => {
      const about = known.find((each) => each.name === name) ?? { name, title: name, summary: "" };
      return new System(api, about, operations, caller);
    });
  place.replaceChildren(...systems.map(({ element }) => element));
  field.addEventListener("input", filterAsTyped);
  field.form?.addEventListener("submit", (event) => event.preventDefault());
  one("#api-none button", HTMLButtonElement).addEventListener("click", () => {
    field.value = "";
    field.focus();
    filterAsTyped();
  });
  addEventListener("popstate", followAddress);
  field.disabled = false;
  followAddress();
}

/**
 * @param {boolean} hasGateway
 * @returns {Promise<import("./access.js").Caller>}
 */
async function callerOf(hasGateway) {
  // A page answers a request for JSON with its data. The other systems are listed even if the gateway has just stopped.
  const page = hasGateway ? await requestJson("/gateway").catch(() => null) : null;
  const isAdmin = place.hasAttribute("data-admin");
  return { isAdmin, needsKey: page?.data.needs_key ?? true, model: page?.data.example_model ?? null };
}

function filterAsTyped() {
  filter();
  // The field sticks to the top, so the first match may be above the window.
  if (place.getBoundingClientRect().top < 0) place.scrollIntoView();
  clearTimeout(pendingAddress);
  pendingAddress = setTimeout(() => keepFilter(""), ADDRESS_PAUSE_MS);
}

function filter() {
  const words = field.value.trim();
  let [shown, all] = [0, 0];
  for (const system of systems) {
    shown += system.filter(words);
    all += system.size;
    system.expand(words !== "" || system.name === HOST);
  }
  write(one("#api-count", HTMLElement), `${words === "" ? "" : `${shown} of `}${counted(all, "operation")}`);
  one("#api-none", HTMLElement).hidden = shown > 0;
}

/** @param {string} hash */
function keepFilter(hash) {
  const address = new URL(location.href);
  address.hash = hash;
  if (field.value.trim() === "") address.searchParams.delete("q");
  else address.searchParams.set("q", field.value.trim());
  history.replaceState(null, "", address);
}

/** Applies the address's filter, and opens the system or operation that it names, even if the filter would hide it. */
function followAddress() {
  clearTimeout(pendingAddress);
  const id = location.hash.slice(1);
  const system = systems.find((each) => each.find(id));
  const target = system?.find(id);
  field.value = new URLSearchParams(location.search).get("q") ?? "";
  filter();
  if (system === undefined || target === undefined) return;
  if (target.hidden) {
    field.value = "";
    filter();
    keepFilter(id);
  }
  system.expand(true);
  if (target instanceof HTMLDetailsElement) target.open = true;
  target.scrollIntoView();
}
