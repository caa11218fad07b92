// The five nodes around the moment when their leader was killed, slowed down: the frames and messages are the lab's own.

import { fromPlugin, stylesFromPlugin } from "/assets/from-plugin.js";
import { Stream } from "/assets/stream.js";

const SLOW = 0.1;
/** Before the leader dies, and after the next one leads; in the lab's milliseconds. */
const [LEAD_MS, TAIL_MS] = [60, 250];

/** @type {(place: HTMLElement, tell: import("../stage.js").Tell) => Promise<import("../stage.js").Play>} */
export async function set(place, tell) {
  const [{ RaftRing }, { Model }, { failoverIn }] = await Promise.all([
    ...["/raft-lab/ring/ring.js", "/raft-lab/model.js", "/raft-lab/ring/rewind.js"].map(fromPlugin),
    stylesFromPlugin("/raft-lab/ring/ring.css"),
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

  /** Plays the fail-over once the lab has told all of it. */
  function playWhenWhole() {
    const found = failoverIn(frames);
    if (!isOver || found === null || (frames.at(-1)?.t ?? 0) < found.elected + TAIL_MS) return;
    playOrSkip(found);
  }

  /** @param {{killed: number, elected: number} | null} found */
  function playOrSkip(found) {
    stream?.close();
    if (found === null || matchMedia("(prefers-reduced-motion: reduce)").matches) tell(2);
    else play(found);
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
      if (t >= elected) tell(1);
      if (t < elected + TAIL_MS) requestAnimationFrame(step);
      else tell(2);
    };
    step();
  }

  return {
    begin: () =>
      new Promise((resolve) => {
        isOver = false;
        stream?.close();
        stream = new Stream("/api/raft/events", {
          onEvent: ({ type, data }) => {
            if (type === "state") {
              [first, frames] = [JSON.parse(data), []];
              const model = new Model();
              model.begin(structuredClone(first), performance.now());
              ring.show(model);
              resolve();
            } else if (type === "delta") {
              frames.push(JSON.parse(data));
              playWhenWhole();
            }
          },
          onState: ({ name }) => name === "waiting" && resolve(),
        });
      }),
    show: ({ replay }) => {
      isOver = true;
      if (replay === undefined) return playWhenWhole();
      // The proof ran on nodes of the visitor's own, so the shared lab's stream has seen nothing.
      ({ state: first, frames } = replay);
      playOrSkip(failoverIn(frames));
    },
    stop: () => stream?.close(),
  };
}
