// The page /gateway/providers: tests a provider, forgets a lesson, and shows the lines of config.toml that add one.

import "/assets/components/copy-text.js";
import "/assets/components/verdict-mark.js";
import { html, one } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { span } from "/assets/format.js";
import { attemptOnce, listOf, show, tell } from "./admin.js";

const API = "/api/gateway/providers";
/** Longer than the gateway waits for a provider. */
const TEST_TIMEOUT_MS = 100_000;

/**
 * @param {string} verdict
 * @param {string} words
 */
function verdictLine(verdict, words) {
  return html("p", { class: "tested-line" }, html("verdict-mark", { verdict }), html("span", {}, words));
}

/** @param {{keys: number, failed_keys: number[]}} result */
function keysWords({ keys, failed_keys }) {
  if (keys === 1) return "";
  if (failed_keys.length === 0) return `All ${keys} keys passed.`;
  return `${failed_keys.length === 1 ? "Key" : "Keys"} ${failed_keys.join(", ")} of ${keys} failed.`;
}

/** @param {HTMLFormElement} form */
async function test(form) {
  const shown = one(".tested", HTMLElement, form);
  shown.replaceChildren(verdictLine("running", "Asking the provider …"));
  try {
    const url = `${API}/${encodeURIComponent(String(form.dataset.test))}/test`;
    const body = Object.fromEntries(new FormData(form));
    const { data } = await requestJson(url, { method: "POST", body, timeout_ms: TEST_TIMEOUT_MS });
    shown.replaceChildren(
      verdictLine(data.passed ? "holds" : "broke", `${keysWords(data)} ${data.message}`.trim()),
      html(
        "p",
        { class: "small soft" },
        `Status ${data.status} after ${span(data.duration_ms)}${data.passed ? "." : `: ${data.detail}`}`,
      ),
    );
    const models = /** @type {string[]} */ (data.models).map((name) => new Option(name, name));
    if (models.length > 0) one("datalist", HTMLElement, form).replaceChildren(...models);
  } catch (error) {
    shown.replaceChildren();
    throw error;
  }
}

/** @param {HTMLFormElement} form */
async function showLines(form) {
  const { known, name = known, models, ...others } = Object.fromEntries(new FormData(form));
  const body = { name, models: listOf(String(models)), ...others };
  const { data } = await requestJson(`${API}/lines`, { method: "POST", body });
  const written = one("[data-written]", HTMLElement);
  one("pre", HTMLElement, written).textContent = data.lines;
  one("[data-variable]", HTMLElement, written).textContent = data.key_variable;
  one("[data-needs-key]", HTMLElement, written).hidden = data.key_variable === "";
  const model = `${name}/${body.models[0] ?? "MODEL"}`;
  one("[data-price]", HTMLElement, written).textContent =
    `[plugins.gateway.prices.${JSON.stringify(model)}]\ninput = 1.5\noutput = 6`;
  written.hidden = false;
  written.focus();
}

/** @param {HTMLElement} button */
async function forget({ dataset }) {
  const url = `${API}/${encodeURIComponent(String(dataset.provider))}/lessons/${dataset.forget}`;
  try {
    await requestJson(url, { method: "DELETE" });
  } catch (error) {
    // The lesson has expired since the page was loaded.
    if (!(error instanceof Problem && error.status === 404)) throw error;
  }
  await show(location.href);
  tell("Forgot the lesson.").focus();
}

/** Shows the fields that the chosen provider needs. */
function fitForm() {
  const form = document.querySelector("form[data-lines]");
  if (form === null) return;
  const known = one("[name=known]", HTMLSelectElement, form);
  const isOwn = known.value === "";
  const { variable = "", address = "", kind } = known.selectedOptions[0]?.dataset ?? {};
  const api = kind ?? one("[name=kind]", HTMLSelectElement, form).value;
  const needed = {
    name: isOwn,
    kind: isOwn,
    base_url: isOwn || address !== "",
    region: api === "bedrock",
    project: api === "vertex",
    location: api === "vertex",
  };
  for (const [name, isNeeded] of Object.entries(needed)) {
    const field = one(`[name=${name}]`, HTMLElement, form);
    field.toggleAttribute("disabled", !isNeeded);
    field.closest("label")?.toggleAttribute("hidden", !isNeeded);
  }
  one("[name=base_url]", HTMLInputElement, form).placeholder = address || "http://10.0.0.5:8000/v1";
  const hasPlace = form.querySelector(":is([name=project], [name=location]):enabled:not(:placeholder-shown)") !== null;
  const withoutName = hasPlace ? "none: default credentials" : variable || "none";
  one("[name=key_variable]", HTMLInputElement, form).placeholder = withoutName;
  one("[data-written]", HTMLElement).hidden = true;
}

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || !form.matches("[data-test], [data-lines]")) return;
  event.preventDefault();
  attemptOnce(form, () => (form.dataset.test === undefined ? showLines(form) : test(form)));
});
document.addEventListener("click", ({ target }) => {
  const button = target instanceof Element ? target.closest("[data-forget]") : null;
  if (button instanceof HTMLButtonElement) attemptOnce(button, () => forget(button));
});
document.addEventListener("input", (event) => {
  if (event.target instanceof Element && event.target.closest("[data-lines]") !== null) fitForm();
});
document.addEventListener("content", fitForm);
fitForm();
