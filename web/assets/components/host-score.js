// <host-score>: the host as a picture: a line a plugin, drawn from left to right as it lives, breaks and comes back.

import { html, svg } from "../dom.js";
import { counted, uptime } from "../format.js";
import { remember, stretchesSeen } from "../lives.js";
import { follow } from "../overview.js";

/** @typedef {import("../overview.js").PluginState} PluginState */
/** @typedef {import("../lives.js").Stretch} Stretch */

const WINDOW_S = 120;
const WIDTH = 600;
const ROW = 40;

/** What a state looks like; the legend says it in words. Every other state is a gap. */
const LINES = /** @type {Record<string, string>} */ ({
  ready: "solid",
  degraded: "dashed",
  starting: "pale",
  configured: "pale",
  stopping: "pale",
});

export class HostScore extends HTMLElement {
  /** @type {Map<string, Stretch[]>} */
  #lives = new Map();
  #list = html("ul", { class: "score" });

  connectedCallback() {
    follow({
      onOverview: (overview) => {
        const now_s = Date.now() / 1000;
        for (const plugin of overview.host.plugins) remember(this.#lives, plugin, now_s);
        this.#draw(overview.host.plugins, now_s);
      },
    });
  }

  /**
   * @param {PluginState[]} plugins
   * @param {number} now_s
   */
  #draw(plugins, now_s) {
    if (!this.#list.isConnected) {
      this.#list.setAttribute("aria-label", this.getAttribute("label") ?? "Plugins");
      this.replaceChildren(this.#list, legend());
    }
    this.#list.replaceChildren(...plugins.map((plugin) => this.#row(plugin, now_s)));
  }

  /**
   * @param {PluginState} plugin
   * @param {number} now_s
   */
  #row(plugin, now_s) {
    const name = html("span", { class: "score-name" }, plugin.name);
    const life = this.#lives.get(plugin.name) ?? [];
    const since = life.at(-1)?.from_s;
    const restarts = plugin.restarts ?? 0;
    const text =
      plugin.enabled === false
        ? "not enabled"
        : [
            since === undefined ? plugin.state : `${plugin.state} for ${uptime(now_s - since)}`,
            restarts > 0 ? counted(restarts, "restart") : "",
            plugin.reason ?? "",
          ]
            .filter((part) => part !== "")
            .join(" · ");
    const words = html("span", { class: "score-words" }, text);
    const picture = draw(stretchesSeen(life, now_s, WINDOW_S));
    return html("li", { "data-plugin": plugin.name, "data-voice": plugin.colour, "data-state": plugin.state }, name, picture, words);
  }
}

/** @param {ReturnType<typeof stretchesSeen>} stretches */
function draw(stretches) {
  const picture = svg("svg", { viewBox: `0 0 ${WIDTH} ${ROW}`, preserveAspectRatio: "none", "aria-hidden": "true" });
  for (const { state, from, to, isRestart } of stretches) {
    const [x1, x2] = [from * WIDTH, to * WIDTH];
    picture.append(svg("line", { x1, x2, y1: ROW / 2, y2: ROW / 2, class: `life life-${LINES[state] ?? "gap"}` }));
    if (isRestart) picture.append(svg("line", { x1, x2: x1, y1: 9, y2: ROW - 9, class: "life-restart" }));
  }
  return picture;
}

function legend() {
  const words = html("p", { class: "score-legend" });
  const kinds = /** @type {[string, string][]} */ ([
    ["solid", "serving"],
    ["dashed", "degraded"],
    ["pale", "starting or stopping"],
    ["gap", "down"],
  ]);
  for (const [kind, meaning] of kinds) {
    const line = svg("line", { x1: 0, x2: 32, y1: 4, y2: 4, class: `life life-${kind}` });
    words.append(html("span", {}, svg("svg", { viewBox: "0 0 32 8", "aria-hidden": "true" }, line), meaning));
  }
  words.append(html("span", {}, `last ${WINDOW_S / 60} minutes, now at the right`));
  return words;
}

customElements.define("host-score", HostScore);
