// The host's page: keeps the rendered plugins live, and logs what changes.

import { askForToken } from "/assets/admin-token.js";
import { EventLog } from "/assets/components/event-log.js";
import "/assets/components/host-score.js";
import { SparkLine } from "/assets/components/spark-line.js";
import { writeIn } from "/assets/dom.js";
import { counted } from "/assets/format.js";
import "/assets/host-figures.js";
import { writeWithManualLinks } from "/assets/manual-links.js";
import { follow } from "/assets/overview.js";

/** @typedef {import("/assets/overview.js").PluginState} PluginState */

/** @type {Map<string, PluginState>} */
const before = new Map();

const reasons = /** @type {HTMLButtonElement} */ (document.getElementById("reasons"));
reasons.disabled = false;
reasons.addEventListener("click", async () => {
  if (await askForToken()) location.reload();
});

follow({ onOverview: show });

/** @param {import("/assets/overview.js").Overview} overview */
function show({ host }) {
  const line = document.getElementById("lag-line");
  if (line instanceof SparkLine) line.push(host.loop_lag_ms ?? Number.NaN);
  for (const plugin of host.plugins) {
    update(plugin);
    record(plugin);
  }
}

/** @param {PluginState} plugin */
function update(plugin) {
  const article = document.querySelector(`[data-plugin="${CSS.escape(plugin.name)}"].plugin`);
  if (article === null) return;
  const dot = /** @type {HTMLElement | null} */ (article.querySelector(".state-dot"));
  if (dot !== null) dot.dataset.state = plugin.state;
  writeIn(article, "[data-state-word]", plugin.enabled === false ? "not enabled" : plugin.state);
  writeIn(article, "[data-restarts]", String(plugin.restarts ?? 0));
  if ("workers" in plugin && Array.isArray(plugin.workers)) writeIn(article, "[data-workers]", plugin.workers.join(", "));
  const reason = /** @type {HTMLElement | null} */ (article.querySelector("[data-reason]"));
  if (reason !== null && plugin.enabled !== false) {
    writeWithManualLinks(reason, plugin.reason ?? "");
    reason.hidden = (plugin.reason ?? "") === "";
  }
  const checks = (plugin.checks ?? []).map(({ name, error }) => `${name}: ${error || "healthy"}`).join(", ");
  if (checks !== "") writeIn(article, "[data-checks]", checks);
}

/** @param {PluginState} plugin */
function record(plugin) {
  const known = before.get(plugin.name);
  before.set(plugin.name, plugin);
  const log = document.querySelector("event-log");
  if (known === undefined || known.state === plugin.state || !(log instanceof EventLog)) return;
  const restarts = (plugin.restarts ?? 0) > (known.restarts ?? 0) ? `, ${counted(plugin.restarts ?? 0, "restart")}` : "";
  const reason = plugin.reason ? `: ${plugin.reason}` : "";
  log.add({ text: `${plugin.name}: ${known.state} → ${plugin.state}${restarts}${reason}`, voice: plugin.colour });
}
