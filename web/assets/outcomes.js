// The result of each system's proof, in one line. Pure.

import { counted, span } from "./format.js";

/**
 * What each proof's seed chose. Only Liveboard's proof is a simulation, so only its seed repeats the result.
 * @type {Record<string, (result: any) => string>}
 */
const SEEDS = {
  frontrow: ({ seed }) => `Seed ${seed} chose the order of the buyers.`,
  raft: ({ seed, acknowledged_before_kill }) => `Seed ${seed} put the kill after ${counted(acknowledged_before_kill, "write")}.`,
  liveboard: ({ seed, seeds }) => `To repeat: quartet liveboard soak --seed ${seed} --seeds ${seeds}`,
  gateway: ({ seed, kill_after_ms }) => `Seed ${seed} put the kill at ${span(kill_after_ms)}.`,
};

/**
 * @param {string} plugin
 * @param {any} result of its proof
 * @returns {string} "" if the result has no seed
 */
export function seedWords(plugin, result) {
  return typeof result?.seed === "number" ? (SEEDS[plugin]?.(result) ?? "") : "";
}

/** @type {Record<string, (result: any) => string>} */
export const OUTCOMES = {
  frontrow: ({ booked, rejected, oversold, elapsed_ms }) =>
    `${booked} booked, ${rejected} rejected, ${oversold} oversold, in ${span(elapsed_ms)}.`,
  raft: ({ old_leader, new_leader, failover_ms, term, lost, acknowledged, unanswered, read_back = true, reason, cluster }) =>
    (new_leader ? `n${new_leader} took over from n${old_leader} in ${span(failover_ms)}, in term ${term}.` : `Nobody took over from n${old_leader}.`) +
    (read_back ? ` ${lost} of ${counted(acknowledged, "acknowledged write")} lost` : ` ${counted(acknowledged, "acknowledged write")} not checked`) +
    (unanswered ? `; ${unanswered} more unanswered at the kill.` : ".") +
    (reason ? ` ${reason}` : "") +
    (cluster === "own" ? " These five nodes were started for you alone." : ""),
  liveboard: ({ converged, seeds, operations, counts, elapsed_ms }) =>
    `${converged} of ${counted(seeds, "run")} on a bad network ended equal, with ${counted(operations, "operation")} saved` +
    `${typeof counts?.lost === "number" ? ` and ${counted(counts.lost, "message")} lost on the way` : ""}, in ${span(elapsed_ms)}.`,
  gateway: ({ answered, requests, failed, failed_before_first_token: early = failed, streams_cut_with_an_error, p99_ms }) =>
    `${answered} of ${counted(requests, "request")} answered, ${early} failed before the first token` +
    (failed > early ? `, ${counted(failed - early, "stream")} cut without a proper error` : "") +
    `${streams_cut_with_an_error ? `, ${counted(streams_cut_with_an_error, "stream")} interrupted with an error` : ""}; p99 ${span(p99_ms)}.`,
};
