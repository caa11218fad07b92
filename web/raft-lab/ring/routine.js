// Chooses the messages that the live ring shows. A healthy cluster repeats one round of messages twenty times a second,
// and drawing them all takes half a core without a graphics processor. Pure.

import { ailments } from "../words.js";

/** @typedef {import("../model.js").Message} Message */
/** @typedef {import("../model.js").Model} Model */

/** The lab's own client and its proof write these keys. */
export const OWN_WRITE = /^(put heartbeat|put failover|append failover)=/;
/** The ring shows every message for this long after the last unusual thing. */
const UNUSUAL_MS = 1500;
/** Rounds of entries and of heartbeats take turns. The lab writes once a second, so a round comes about every 2 s. */
const PAUSE_MS = 1800;
/** After this pause the same kind of round may come again. */
const PAUSE_MS_MAX = 3000;
/** A round's answers may be in the next frame of the stream. */
const ROUND_MS = 60;
const [ENTRIES, HEARTBEAT, ANSWER] = ["A", "H", "a"];

export class Routine {
  /** Whether the cluster is healthy, and does only what it always does. */
  isCalm = false;
  #unusualAt_ms = -Infinity;
  #round = { kind: "", at_ms: -Infinity, ways: new Set() };

  /**
   * @param {any} delta
   * @param {Model} model has taken in the delta
   * @returns {readonly Message[]} those of the delta's messages to show
   */
  choose(delta, model) {
    /** @type {Message[]} */
    const messages = delta.m ?? [];
    // A restarted host's clock begins anew.
    if (delta.t < Math.max(this.#unusualAt_ms, this.#round.at_ms)) this.#unusualAt_ms = this.#round.at_ms = -Infinity;
    if (!isHealthy(model) || isUnusual(delta)) this.#unusualAt_ms = delta.t;
    this.isCalm = delta.t - this.#unusualAt_ms >= UNUSUAL_MS;
    return this.isCalm ? this.#sample(messages, delta.t) : messages;
  }

  /**
   * The messages of the current round: one to each follower, and one answer from each.
   * @param {readonly Message[]} messages
   * @param {number} t lab milliseconds
   */
  #sample(messages, t) {
    const pause_ms = t - this.#round.at_ms;
    const first = messages.find(
      ([kind]) => kind !== ANSWER && pause_ms >= (kind === this.#round.kind ? PAUSE_MS_MAX : PAUSE_MS),
    );
    if (first !== undefined) this.#round = { kind: first[0], at_ms: t, ways: new Set() };
    else if (pause_ms > ROUND_MS) return [];
    const { kind: wanted, ways } = this.#round;
    return messages.filter(
      ([kind, from, to]) => [wanted, ANSWER].includes(kind) && !ways.has(`${from}>${to}`) && ways.add(`${from}>${to}`),
    );
  }
}

/** @param {Model} model */
function isHealthy({ leader, links, nodes }) {
  const isWell = (/** @type {import("../model.js").RaftNode} */ node) =>
    node.state === "up" && !node.role.endsWith("candidate") && ailments({ ...node, member: "voter" }).length === 0;
  return leader !== 0 && links.size === 0 && [...nodes.values()].every(isWell);
}

/**
 * Whether a delta has an event, a visitor's write, or a message that is lost or of another kind.
 * Refusals are routine: a heartbeat sometimes overtakes the entries before it.
 * @param {{e?: {kind: string}[], m?: Message[], n?: Record<string, {log?: [number, import("../model.js").Entry[]]}>}} delta
 */
function isUnusual({ e = [], m = [], n = {} }) {
  return (
    e.some(({ kind }) => kind !== "refused") ||
    m.some(([kind, , , , takes_ms]) => ![ENTRIES, HEARTBEAT, ANSWER].includes(kind) || takes_ms < 0) ||
    Object.values(n).some(({ log }) => log?.[1].some(([, , , text]) => !OWN_WRITE.test(text)))
  );
}
