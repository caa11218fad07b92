// The five nodes around the moment when their leader was killed, slowed down: the frames and messages are the lab's own.

import { fromPlugin, stylesFromPlugin } from "/assets/from-plugin.js";
import { Stream } from "/assets/stream.js";

const SLOW = 0.1;
/** Before the leader dies, and after the next one leads; in the lab's milliseconds. */
const [LEAD_MS, TAIL_MS] = [60, 250];

/** @type {(place: HTMLElement, tell: import("/assets/stage.js").Tell) => Promise<import("/assets/stage.js").Play>} */
export async function set(place, tell) {
  const [{ RaftRing }, { Model }, { ARRIVES_WITHIN_MS, failoverIn }] = await Promise.all([
    ...["/raft-lab/ring/ring.js", "/raft-lab/model.js", "/raft-lab/ring/rewind.js"].map(fromPlugin),
    ...["/raft-lab/ring/ring.css", "/raft-lab/card/picture.css"].map(stylesFromPlugin),
  ]);
  const ring = new RaftRing();
  place.replaceChildren(ring);
  /** @type {any} */
  let first = null;
  /** @type {any[]} */
  let frames = [];
  /** @type {Stream | null} */
  let stream = null;
  let isOver = false;
  /** Lets the card show its verdict. */
  let release = () => {};
  let patience = 0;
  let animation = 0;

  /** Plays the fail-over once the lab has told all of it. */
  function playWhenWhole() {
    const found = failoverIn(frames);
    if (!isOver || found === null || (frames.at(-1)?.t ?? 0) < found.elected + TAIL_MS) return;
    playOrSkip(found);
  }

  /** @param {{killed: number, elected: number} | null} found */
  function playOrSkip(found) {
    stream?.close();
    clearTimeout(patience);
    if (found !== null && !matchMedia("(prefers-reduced-motion: reduce)").matches) return play(found);
    showAt(found === null ? Infinity : found.elected + TAIL_MS);
    tell(2);
    release();
  }

  /** @param {number} t in the lab's milliseconds */
  function showAt(t) {
    if (first === null) return;
    const model = new Model();
    model.begin(structuredClone(first), performance.now());
    model.play(frames.filter((frame) => frame.t <= t), performance.now());
    ring.show(model);
  }

  /** @param {{killed: number, elected: number}} found */
  function play({ killed, elected }) {
    const model = new Model();
    model.begin(structuredClone(first), performance.now());
    model.pace = SLOW;
    const [from, began] = [killed - LEAD_MS, performance.now()];
    let at = frames.filter((frame) => frame.t < from).length;
    model.play(frames.slice(0, at), began);
    ring.clear();
    const step = () => {
      const t = from + (performance.now() - began) * SLOW;
      const due = frames.slice(at).filter((frame) => frame.t <= t);
      const messages = model.play(due, performance.now());
      at += due.length;
      ring.show(model);
      ring.fly(messages, performance.now());
      ring.step(model, performance.now());
      // The frame with the new leader may be a little later than its election.
      if (t >= elected && (model.leader !== 0 || t >= elected + TAIL_MS)) {
        tell(1);
        release();
      }
      if (t < elected + TAIL_MS) animation = requestAnimationFrame(step);
      else tell(2);
    };
    step();
  }

  return {
    begin: () =>
      new Promise((resolve) => {
        isOver = false;
        cancelAnimationFrame(animation);
        stream?.close();
        stream = new Stream("/api/raft/events", {
          onEvent: ({ type, data }) => {
            if (type === "state") {
              [first, frames] = [JSON.parse(data), []];
              showAt(Infinity);
              resolve();
            } else if (type === "delta") {
              frames.push(JSON.parse(data));
              playWhenWhole();
            }
          },
          onState: ({ name }) => name === "waiting" && resolve(),
        });
      }),
    show: ({ replay, term }) =>
      new Promise((resolve) => {
        isOver = true;
        release = resolve;
        if (replay !== undefined) {
          // The proof ran on nodes of the visitor's own, so the shared lab's stream has seen nothing.
          ({ state: first, frames } = replay);
          playOrSkip(failoverIn(frames));
        } else if (term === null) {
          playOrSkip(null);
        } else {
          patience = setTimeout(() => playOrSkip(failoverIn(frames)), ARRIVES_WITHIN_MS);
          playWhenWhole();
        }
      }),
    stop: () => stream?.close(),
  };
}
