// Finds the other people whose work a Restore takes back, and their names.

import { attachmentsOf } from "../client/attachment_index.js";
import { fieldsOf } from "../client/attachments.js";
import { linkOf, wordsOf } from "../client/links.js";
import { isMark, isServers, keyOf, partsOf } from "../core/operations.js";
import { routeFieldsOf } from "../geometry/elbows.js";
import { isRemoval, KEEPER } from "./later_removals.js";
import { idOfKey, mayChangeMark } from "./reviving.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {import("../core/picture.js").Picture} Picture */
/** @typedef {import("../core/types.d.ts").Operation} Operation */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** The key of the attachment with which a Restore names the sites that have lost work. */
export const RESTORED = "restored";
/** So many sites fit into the value of one attachment. */
const SITES_PER_NOTICE = 200;
const NAMES_MAX = 6;
/** A Restore changes these attachments back. Comments and votes stay, unless their object goes. */
const RESTORED_KEYS = ["link", "route"];

/**
 * The sites of the other people whose changes after a revision would be gone after its Restore.
 * @param {Board} board @param {import("../client/history.js").History} history @param {number} rev
 */
export function sitesLosingWork(board, history, rev) {
  const { picture: past } = history.at(rev);
  const { picture: now, saved } = board.replica;
  const newest = saved.entries.map(({ operation }) => operation).filter((operation) => !history.has(operation));
  /** @type {Map<string, boolean>} */
  const known = new Map();
  /** @param {string} key of a mark */
  const isChangedBack = (key) => {
    if (!known.has(key))
      known.set(key, mayChangeMark(board, idOfKey(key)) && lookOf(past.get(key)) !== lookOf(now.get(key)));
    return known.get(key);
  };
  /** @param {Operation} operation @returns {boolean} */
  const hasEffectThatGoes = (operation) => {
    // Where people may edit only their own drawings, a Restore leaves other people's deletions in force.
    if (isRemoval(operation) && !board.mayChangeOthers) return false;
    if (operation.kind === "clear") {
      const seen = new Map(operation.seen);
      return past.marks.some(
        (mark) => mark.seq <= (seen.get(mark.site) ?? 0) && past.get(keyOf(mark)) && isChangedBack(keyOf(mark)),
      );
    }
    if (isMark(operation)) return Boolean(isChangedBack(keyOf(operation)));
    const keys = "targets" in operation ? operation.targets.map(keyOf) : [];
    const staysWithItsMark = operation.kind === "attach" && !RESTORED_KEYS.includes(operation.key);
    return keys.some((key) => isChangedBack(key) && !(staysWithItsMark && past.get(key)));
  };
  /** @param {Operation} operation */
  const isTakenBack = (operation) => {
    if (operation.kind !== "visibility") return !now.isHidden(keyOf(operation)) && hasEffectThatGoes(operation);
    // An Undo or Redo counts as the earlier operations that it has switched off or on.
    const named = operation.seqs.flatMap((seq) => saved.get({ site: operation.site, seq })?.operation ?? []);
    const switched = named.filter(
      (each) => history.has(each, rev) && past.isHidden(keyOf(each)) !== now.isHidden(keyOf(each)),
    );
    return switched.some(hasEffectThatGoes);
  };
  /** @type {Set<string>} */
  const sites = new Set();
  for (const operation of [...history.operationsAfter(rev), ...newest]) {
    const { site } = operation;
    if (
      !sites.has(site) &&
      !isServers(site) &&
      !site.startsWith(KEEPER) &&
      !board.isMine(site) &&
      isTakenBack(operation)
    )
      sites.add(site);
  }
  return sites;
}

/**
 * The operations that tell these people of a Restore.
 * @param {Board} board @param {Set<string>} sites @param {number} revBefore the last revision that has their work
 * @returns {import("../core/types.d.ts").Body[]}
 */
export function telling({ person }, sites, revBefore) {
  return partsOf([...sites], SITES_PER_NOTICE).map((part) => {
    const value = JSON.stringify({ name: person.name, revBefore, sites: part });
    return { kind: "attach", targets: [], key: RESTORED, value };
  });
}

/** Equal for two states of a mark between which a Restore has nothing to do. @param {Shown | undefined} shown */
function lookOf(shown) {
  if (!shown) return "";
  const { dx, dy, color, size, opacity, fill, removed, features } = shown;
  const { by = {}, values = {}, start = null, end = null } = features ?? {};
  const shape = [by.box, by.points, Object.entries(values).sort(), start, end, routeFieldsOf(shown)];
  return JSON.stringify([dx, dy, color, size, opacity, fill, removed, shape, wordsOf(shown), linkOf(shown)]);
}

/**
 * Such as "Ann, Bob and somebody who is not here". The board stores no names except on notes and comments.
 * @param {Board} board @param {Set<string>} sites at least one
 */
export function namesOfSites(board, sites) {
  const { picture } = board.replica;
  const signed = attachmentsOf(picture, "author").map(({ site, value }) => ({ site, name: value }));
  const commented = attachmentsOf(picture, "comment").map(({ site, value }) => ({ site, name: fieldsOf(value).name }));
  const stored = new Map(
    [...signed, ...commented].filter(({ name }) => name).map(({ site, name }) => [site, String(name).slice(0, 24)]),
  );
  const found = [...sites].map((site) => board.others.names.get(site) ?? stored.get(site) ?? "");
  const names = [...new Set(found.filter(Boolean))];
  const listed =
    names.length > NAMES_MAX + 1 ? [...names.slice(0, NAMES_MAX), `${names.length - NAMES_MAX} others`] : names;
  if (found.includes("")) listed.push("somebody who is not here now");
  return new Intl.ListFormat("en-GB").format(listed);
}
