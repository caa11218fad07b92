// The caption of the live page. It is computed from the cluster's state, so it cannot outlive its cause. Pure.

import { ailments, linkWords, listed } from "../words.js";

/** @typedef {Pick<import("../model.js").Model, "nodes" | "links" | "ids" | "document">} Cluster */

/**
 * What is broken and who leads: "n2 is down. n4 leads term 3."
 * @param {Cluster} cluster
 * @returns {string}
 */
export function situation(cluster) {
  const faults = [...nodeFaults(cluster), ...networkFaults(cluster)];
  return [...faults, ...leadership(cluster, faults.length === 0)].join(" ");
}

/**
 * Two sides of which the smaller has the leader and no majority.
 * @param {readonly number[]} ids
 * @param {number} leader 0 when nobody leads
 * @returns {number[][]}
 */
export function splitOff(ids, leader) {
  const leaderFirst = [...ids.filter((id) => id === leader), ...ids.filter((id) => id !== leader)];
  const few = Math.max(1, Math.floor((ids.length - 1) / 2));
  return [leaderFirst.slice(0, few), leaderFirst.slice(few)].map((side) => side.sort((a, b) => a - b));
}

/**
 * The running nodes on the small side of a partition, with a node that still acts as leader first.
 * @param {Cluster} cluster
 * @returns {number[]} none unless the other side has a majority of the nodes
 */
export function minorityOf({ nodes, links, ids }) {
  const sides = sidesOf(ids, links);
  const larger = sides.pop() ?? [];
  if (2 * larger.length <= ids.length) return [];
  const leads = (/** @type {number} */ id) => Number(nodes.get(id)?.role === "leader");
  return sides
    .flat()
    .filter((id) => nodes.get(id)?.state === "up")
    .sort((a, b) => leads(b) - leads(a));
}

/** @param {Cluster} cluster */
function nodeFaults({ nodes, ids }) {
  const stopped = ["down", "paused", "damaged"].flatMap((state) => {
    const found = ids.filter((id) => nodes.get(id)?.state === state);
    return found.length === 0 ? [] : [`${names(found)} ${found.length === 1 ? "is" : "are"} ${state}.`];
  });
  const ailing = [...nodes].filter(([, node]) => ailments({ ...node, member: "voter" }).length > 0).map(([id]) => id);
  if (ailing.length === 0) return stopped;
  return [...stopped, `${names(ailing)} ${ailing.length === 1 ? "has" : "have"} a faulty disk or clock.`];
}

/** @param {Cluster} cluster */
function networkFaults({ links, ids }) {
  const sides = sidesOf(ids, links);
  if (sides.length > 1) return [`The network is split (${sides.map((side) => names(side, ", ")).join(" | ")}).`];
  const cut = ids.flatMap((a) => ids.filter((b) => a < b && (isCut(links, a, b) || isCut(links, b, a))));
  if (cut.length > 0) return [cut.length === 1 ? "One link is cut." : `${cut.length} links are cut.`];
  return [...links.values()].some((link) => linkWords(link) !== "") ? ["The network is slow or unreliable."] : [];
}

/**
 * @param {Cluster} cluster
 * @param {boolean} isWhole
 */
function leadership({ nodes, links, ids, document }, isWhole) {
  /** @type {number[]} */
  const voters = document.cluster.voters;
  const up = ids.filter((id) => nodes.get(id)?.state === "up");
  const isMajority = (/** @type {number[]} */ side) =>
    2 * side.filter((id) => voters.includes(id)).length > voters.length;
  const reaches = (/** @type {number} */ a) => isMajority(up.filter((b) => !isCut(links, a, b) && !isCut(links, b, a)));
  if (!up.some(reaches)) return ["No node reaches a majority, so no write can commit."];
  const termOf = (/** @type {number} */ id) => nodes.get(id)?.term ?? 0;
  const leaders = up.filter((id) => nodes.get(id)?.role === "leader").sort((a, b) => termOf(b) - termOf(a));
  const leader = leaders.find(reaches);
  const deposed = leaders.filter((id) => id !== leader).map((id) => `n${id} still acts as leader, but cannot commit.`);
  if (leader !== undefined) {
    const leads = `n${leader} leads term ${termOf(leader)}`;
    return [isWhole ? `${leads} and copies each write to the other nodes.` : `${leads} with a majority.`, ...deposed];
  }
  const candidates = up.filter((id) => reaches(id) && nodes.get(id)?.role.endsWith("candidate"));
  if (candidates.length > 0) return [`${names(candidates)} ${candidates.length === 1 ? "asks" : "ask"} for votes.`];
  return deposed.length > 0 ? deposed : ["Nobody leads until an election timer runs out."];
}

/**
 * The groups of nodes between which no message passes in either direction.
 * @param {readonly number[]} ids
 * @param {Cluster["links"]} links
 */
function sidesOf(ids, links) {
  /** @type {number[][]} */
  let sides = [];
  for (const id of ids) {
    const joined = sides.filter((side) => side.some((other) => !isCut(links, id, other) || !isCut(links, other, id)));
    sides = [...sides.filter((side) => !joined.includes(side)), [...joined.flat(), id].sort((a, b) => a - b)];
  }
  return sides.sort((a, b) => a.length - b.length);
}

/**
 * @param {Cluster["links"]} links
 * @param {number} from
 * @param {number} to
 */
function isCut(links, from, to) {
  return links.get(`${from}>${to}`)?.cut === true;
}

/**
 * @param {readonly number[]} ids
 * @param {string} [separator]
 */
function names(ids, separator) {
  const each = ids.map((id) => `n${id}`);
  return separator === undefined ? listed(each) : each.join(separator);
}
