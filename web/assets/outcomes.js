// The result of each system's proof, in one line. Pure.

import { counted, span } from "./format.js";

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
