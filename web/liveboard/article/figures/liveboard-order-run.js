// Delivers five messages to three screens. Two run Liveboard's core, and one applies each message on arrival.

import { ADA, BEN, loadCore } from "./liveboard-core.js";

/** @typedef {{message: number, isCopy: boolean, isHeld: boolean}} Arrival */
/** @typedef {import("../../core/types.d.ts").Operation} Operation */
/** @typedef {{operation: any, dx: number, dy: number, color: number}} Mark */

const UNITS_PER_PIXEL = 8;
const DIGEST_DIGITS = 6;
const [SUN, BOAT] = [1, 2].map((seq) => ({ site: ADA, seq }));
const PEN = { size: 2 * UNITS_PER_PIXEL, opacity: 100 };
const [x0, y0, x1, y1, dx, dy] = units([10, 40, 32, 62, 76, -30]);
const HULL_AND_SAIL = units([58, 62, 38, 62, 46, 73, 76, 73, 84, 62, 58, 62, 58, 24, 78, 56, 58, 56]);

/** What Ada and Ben did, in the order of their clocks. @type {[words: string, operation: any][]} */
const MESSAGES = [
  ["Ada draws a sun", { ...SUN, kind: "shape", form: "ellipse", ...PEN, color: 0xc99400, fill: 0, x0, y0, x1, y1 }],
  ["Ben moves the sun", { site: BEN, seq: 1, kind: "place", targets: [{ ...SUN, dx, dy }] }],
  ["Ada draws a boat", { ...BOAT, kind: "stroke", tool: "pen", ...PEN, color: 0x8a857b, points: HULL_AND_SAIL }],
  ["Ben paints it pink", { site: BEN, seq: 2, kind: "restyle", targets: [BOAT], color: 0xdb5fa6 }],
  ["Ada paints it teal", { site: ADA, seq: 3, kind: "restyle", targets: [BOAT], color: 0x14a08f }],
];

/** @param {number[]} messages @returns {Arrival[]} */
export const arrivalsOf = (messages) => messages.map((message) => ({ message, isCopy: false, isHeld: false }));

/**
 * @param {(path: string) => Promise<object>} load
 * @returns the function that runs the figure
 */
export async function orderFigure(load) {
  /** @type {import("./liveboard-core.js").Core} */
  const core = await loadCore(load);
  const entries = MESSAGES.map(([, body], at) => core.entryOf(core.encodeOperation({ ...body, lamport: at + 1 })));

  /** @param {typeof entries} received */
  function replica(received) {
    const [set, picture] = [new core.OperationSet(), new core.Picture()];
    for (const entry of received) if (set.add(entry) === "new") picture.add(entry.operation);
    return { shapes: [...picture.shown()].map(shapeOf), digest: set.digest, size: set.size };
  }

  return (/** @type {Arrival[]} */ arrivals) => {
    const received = arrivals.flatMap(({ message, isHeld }) => (isHeld ? [] : (entries[message] ?? [])));
    const [sent, yours] = [replica(entries), replica(received)];
    const naive = applyOnArrival(received.map(({ operation }) => operation));
    const naiveShapes = naive.marks.map(shapeOf);
    const missing = sent.size - yours.size;
    const [isSame, isNaiveSame] = [yours.shapes, naiveShapes].map((shapes) => looks(shapes) === looks(sent.shapes));
    return {
      arrivals: arrivals.map((arrival) => ({ ...arrival, words: MESSAGES[arrival.message]?.[0] })),
      screens: [
        { shapes: sent.shapes, digest: sent.digest.slice(0, DIGEST_DIGITS), verdict: "" },
        { shapes: yours.shapes, digest: yours.digest.slice(0, DIGEST_DIGITS), verdict: verdictOf(isSame, missing) },
        { shapes: naiveShapes, digest: "", verdict: verdictOf(isNaiveSame, missing) },
      ],
      narration: narrate(missing, isNaiveSame ? [] : naive.mistakes),
    };
  };
}

/**
 * The naive screen keeps a list of marks and changes it as each message says.
 * @param {Operation[]} operations
 */
function applyOnArrival(operations) {
  /** @type {Mark[]} */
  const marks = [];
  /** @type {Set<string>} */
  const mistakes = new Set();
  let paintedAt = 0;
  for (const operation of operations) {
    const { site, seq } = ("targets" in operation && operation.targets[0]) || operation;
    const mark = marks.find((each) => each.operation.site === site && each.operation.seq === seq);
    const name = seq === SUN?.seq ? "sun" : "boat";
    if (operation.kind === "shape" || operation.kind === "stroke") {
      if (mark) mistakes.add(`drew the ${name} twice`);
      marks.push({ operation, dx: 0, dy: 0, color: operation.color });
    } else if (mark && operation.kind === "place") {
      Object.assign(mark, { dx: operation.targets[0]?.dx, dy: operation.targets[0]?.dy });
    } else if (mark && operation.kind === "restyle") {
      [mark.color, paintedAt] = [operation.color ?? mark.color, operation.lamport];
    }
  }
  if (!marks.some((mark) => mark.dx)) mistakes.add("dropped a move that came before its sun");
  if (paintedAt < MESSAGES.length) {
    mistakes.add(paintedAt ? "kept the older colour" : "dropped paint that came before its boat");
  }
  return { marks, mistakes: [...mistakes] };
}

/** A mark as the attributes of an SVG path. @param {Mark} mark */
function shapeOf({ operation, dx, dy, color }) {
  const { points, x0, y0, x1, y1 } = operation;
  const radii = `${(x1 - x0) / 2} ${(y1 - y0) / 2}`;
  const middle = (y0 + y1) / 2;
  const d = points
    ? `M${points.join(" ")}`
    : `M${x0} ${middle}A${radii} 0 0 1 ${x1} ${middle}A${radii} 0 0 1 ${x0} ${middle}`;
  return { d, transform: `translate(${dx} ${dy})`, color: `#${color.toString(16).padStart(6, "0")}` };
}

/** The marks do not overlap each other, so their order does not show. @param {object[]} shapes */
function looks(shapes) {
  return String(shapes.map((shape) => JSON.stringify(shape)).sort());
}

/** @param {boolean | undefined} isSame @param {number} missing */
function verdictOf(isSame, missing) {
  return missing ? "behind" : isSame ? "same" : "differs";
}

/** @param {number} missing @param {string[]} mistakes */
function narrate(missing, mistakes) {
  if (missing) {
    const held = missing === 1 ? "One message is" : `${missing} messages are`;
    return `${held} held back. The digests differ, so Liveboard can tell that this screen is behind.`;
  }
  if (mistakes.length === 0) return "All three screens agree. The naive one depends on a lucky order.";
  return `Both Liveboard screens agree. The naive one ${new Intl.ListFormat("en-GB").format(mistakes)}.`;
}

/** @param {number[]} pixels */
function units(pixels) {
  return pixels.map((each) => each * UNITS_PER_PIXEL);
}
