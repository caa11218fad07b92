// The buttons beside the ring, the presses on the ring itself, and the one line that tells their result.

import "/assets/components/verdict-mark.js";
import { one, whileDisabled, write } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { span } from "/assets/format.js";
import { newSeed } from "/assets/random.js";
import { may } from "../live/access.js";
import { API, act, tellFailure } from "../lab.js";
import { recordOwnRun, watchRun } from "../replay/runs.js";
import { minorityOf, splitOff } from "./situation.js";
import { sentence } from "../words.js";

/**
 * See panels/status-lines.js for `isNote`. A result with `shown` waits until the ring has caught up with it.
 * @typedef {{text: string, verdict?: string, isNote?: boolean, shown?: Promise<void>}} Result
 */

const PROOF_TIMEOUT_MS = 60_000;
/** The types of the problems with which a node without a majority answers a write. */
const NOT_COMMITTED = ["unknown", "no-leader", "not-leader", "stepped-down"];

export class Deck {
  #model;
  #rewind;
  #mark = one("[data-outcome] verdict-mark", HTMLElement);
  #said = one("[data-sentence]", HTMLElement);
  /** Only the latest press may tell its result. */
  #presses = 0;
  #written = 0;

  /**
   * @param {import("../model.js").Model} model
   * @param {import("./rewind.js").Rewind} rewind
   */
  constructor(model, rewind) {
    this.#model = model;
    this.#rewind = rewind;
    this.#offer("[data-prove]", "Killing the leader …", () => this.#prove());
    this.#offer("#quick-split", "Splitting the network …", () =>
      quietly({ action: "partition", groups: splitOff(model.ids, model.leader) }),
    );
    this.#offer("#heal", "Healing …", async () => ({
      text: sentence((await act({ action: "heal" })).text),
      isNote: true,
    }));
    this.#offer("#quick-write", "Waiting for a majority to store the write …", () => this.#write());
    this.#offer("#minority-write", "Waiting for the minority …", () => this.#writeToMinority());
    this.#offer("#watch-own-run", "Preparing the replay …", async () => {
      location.assign(`${(await recordOwnRun()).url}&play=1`);
      return { text: "Loading …" };
    });
    for (const button of ["#first-lesson", "#quick-lesson"]) {
      this.#offer(button, "Preparing the lesson …", async () => ({ text: await watchRun({ lesson: "first" }) }));
    }
    one("#first-lesson", HTMLButtonElement).disabled = false;
    this.#offer("#quick-run", "Simulating …", async () => ({
      text: await watchRun({ link: `v2s${newSeed()}` }, true),
    }));
  }

  /** Offers a write to each side of a partition. */
  show() {
    const isSplit = may("propose") && minorityOf(this.#model).length > 0;
    one("#minority-write", HTMLElement).hidden = !isSplit;
    write(one("#quick-write", HTMLElement), isSplit ? "Write to the majority" : "Write");
  }

  /** @param {number} node is killed, or restarted if it does not run */
  toggleNode(node) {
    const action = this.#model.nodes.get(node)?.state === "up" ? "kill" : "restart";
    if (may(action)) void this.run("", () => quietly({ action, node }));
  }

  /**
   * Cuts the link between two nodes, or restores it.
   * @param {number} from
   * @param {number} to
   */
  toggleLink(from, to) {
    const action = [`${from}>${to}`, `${to}>${from}`].some((name) => this.#model.links.get(name)?.cut) ? "mend" : "cut";
    if (may(action)) void this.run("", () => quietly({ action, from, to, both: true }));
  }

  /**
   * Returns the ring to the present, does the work, and tells its result or why it failed.
   * @param {string} meanwhile
   * @param {() => Promise<Result>} work
   */
  async run(meanwhile, work) {
    this.#presses += 1;
    const press = this.#presses;
    this.#rewind.live();
    this.#tell({ text: meanwhile, verdict: "running" });
    try {
      const result = await work();
      // The proof of a visitor who may break nothing has run on other nodes.
      one("#own-run", HTMLElement).hidden = !may("kill");
      if (press === this.#presses) void this.#tellWhenShown(result, press);
    } catch (error) {
      if (press !== this.#presses) return;
      this.#tell({ text: "", verdict: "unknown" });
      tellFailure(this.#said, error);
    }
  }

  /**
   * @param {string} selector
   * @param {string} meanwhile
   * @param {() => Promise<Result>} work
   */
  #offer(selector, meanwhile, work) {
    const button = one(selector, HTMLButtonElement);
    button.addEventListener("click", () => whileDisabled(button, () => this.run(meanwhile, work)));
  }

  /**
   * @param {Result} result
   * @param {number} press
   */
  async #tellWhenShown(result, press) {
    if (result.shown !== undefined) {
      this.#tell({ text: "The ring replays the failover slowly. The result follows.", verdict: "running" });
      await result.shown;
    }
    if (press === this.#presses) this.#tell(result);
  }

  /** @param {Result} result */
  #tell({ text, verdict = "none", isNote = false }) {
    this.#said.toggleAttribute("data-note", isNote);
    this.#mark.setAttribute("verdict", verdict);
    this.#mark.hidden = verdict !== "holds" && verdict !== "broke";
    write(this.#said, text);
  }

  async #prove() {
    const press = this.#presses;
    const { data } = await requestJson(`${API}/failover`, { method: "POST", body: {}, timeout_ms: PROOF_TIMEOUT_MS });
    const result = { text: `${data.sentence} ${data.seed_note}`, verdict: data.verdict };
    if (press !== this.#presses || data.term === null) return result;
    const shown =
      data.cluster === "own" ? this.#rewind.ownFailover(data.replay, data.term) : this.#rewind.failover(data.term);
    return { ...result, shown };
  }

  async #write() {
    this.#written += 1;
    const value = String(this.#written);
    const { index, ms } = await act({ action: "propose", key: "x", value });
    return { text: `A majority stored x=${value} as entry ${index} in ${span(ms)}.` };
  }

  async #writeToMinority() {
    const [node] = minorityOf(this.#model);
    if (node === undefined) return this.#write();
    this.#written += 1;
    const value = String(this.#written);
    try {
      const { index } = await act({ action: "propose", key: "x", value, node });
      return { text: `The partition ended meanwhile, so a majority stored x=${value} as entry ${index}.` };
    } catch (error) {
      if (!(error instanceof Problem) || !NOT_COMMITTED.includes(error.type)) throw error;
      const why =
        error.type === "unknown"
          ? "took it as leader, but reaches no majority"
          : "has no leader on its side, and refused it";
      return { text: `The write x=${value} did not commit. n${node} ${why}.` };
    }
  }
}

/**
 * Does an action whose result the caption tells.
 * @param {Record<string, unknown>} action
 */
async function quietly(action) {
  await act(action);
  return { text: "" };
}
