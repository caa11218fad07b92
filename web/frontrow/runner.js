// Runs one stampede: asks for it, follows it, and brings back its result, whatever the connection does meanwhile.

import { Problem, requestJson } from "/assets/fetch.js";
import { Stream } from "/assets/stream.js";

/** Between two looks at a run whose stream cannot be followed. */
const POLL_MS = 1000;
/** A run that has not begun after this time says that it waits. */
const PATIENCE_MS = 1000;
/** Such a run takes milliseconds. Opening its stream would only slow it down. */
const BRIEF_BUYERS_MAX = 1000;

/**
 * @param {{buyers: number, seats: number, seed: number | null, fault?: string}} wish
 * @param {{onProgress: (point: any) => void, onState: (words: string) => void}} listeners
 * @returns {Promise<any>} the result document
 * @throws {Problem} when it was refused, or cannot be found again
 */
export async function runStampede(wish, listeners) {
  const isBrief = wish.buyers <= BRIEF_BUYERS_MAX && !wish.fault;
  const waiting = setTimeout(listeners.onState, PATIENCE_MS, "Waiting for the run to begin. Visitors take turns …");
  const { status, data } = await requestJson("/api/frontrow/stampede", {
    method: "POST",
    body: wish,
    headers: isBrief ? {} : { prefer: "respond-async" },
    timeout_ms: 130_000,
  }).finally(() => clearTimeout(waiting));
  return status === 202 ? followRun(data, listeners) : data;
}

/**
 * Follows a run until its end.
 * @param {{run_id: string, events_url?: string}} run
 * @param {{onProgress: (point: any) => void, onState: (words: string) => void}} listeners
 * @returns {Promise<any>} the result document
 * @throws {Problem} when the host no longer knows the run
 */
export function followRun({ run_id, events_url }, { onProgress, onState }) {
  const url = `/api/frontrow/runs/${encodeURIComponent(run_id)}`;
  return new Promise((resolve, reject) => {
    const stream = new Stream(events_url ?? `${url}/events`, {
      staleAfter_ms: 20_000,
      pauseWhenHidden: false,
      onEvent: (event) => {
        if (event.type === "progress") onProgress(JSON.parse(event.data));
        if (event.type === "result") finish(resolve, JSON.parse(event.data));
      },
      onState: (state) => {
        if (state.name === "waiting") {
          onState("The connection was lost; the run goes on. Reconnecting …");
          if (state.problem?.status === 404) finish(reject, state.problem);
        }
      },
    });
    // The stream is the fast way; asking now and then is the sure one.
    const poll = setInterval(() => {
      if (stream.state.name === "live") return;
      requestJson(url).then(
        ({ data }) => {
          if (data.state !== "running") finish(resolve, data);
        },
        (error) => {
          if (error instanceof Problem && error.status === 404) finish(reject, error);
        },
      );
    }, POLL_MS);
    /** @param {(outcome: any) => void} settle @param {unknown} outcome */
    function finish(settle, outcome) {
      clearInterval(poll);
      stream.close();
      settle(outcome);
    }
  });
}
