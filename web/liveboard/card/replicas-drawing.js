// What two people have drawn on the small boards: a house by the one, what stands around it by the other. One line is
// taken back, and the sun is moved. In eighths of a pixel, as the board counts.

const [ADA, BEN] = ["a1da000000000001", "be00000000000002"];
const [AMBER, VIOLET, TEAL, BLUE] = [0xc98210, 0x8a63e6, 0x179485, 0x3d7fe0];
const SIZE = 32;

/** Next number of each author. */
const seqs = { [ADA]: 0, [BEN]: 0 };
let lamport = 0;

/** @param {string} site */
function stamp(site) {
  seqs[site] = (seqs[site] ?? 0) + 1;
  lamport += 1;
  return { site, seq: seqs[site], lamport };
}

/**
 * @param {string} site
 * @param {number} color
 * @param {...number} points x, y, x, y, … in pixels
 */
function line(site, color, ...points) {
  const eighths = points.map((value) => Math.round(value * 8));
  return { kind: "stroke", ...stamp(site), tool: "pen", color, size: SIZE, opacity: 100, points: eighths, pressures: null };
}

/**
 * @param {number} x
 * @param {number} y
 * @param {number} radius
 * @returns {number[]}
 */
function circle(x, y, radius) {
  return Array.from({ length: 25 }, (_, at) => (at * Math.PI) / 12).flatMap((angle) => [x + radius * Math.cos(angle), y + radius * Math.sin(angle)]);
}

const sun = line(BEN, AMBER, ...circle(150, 34, 13));
const mistake = line(BEN, BLUE, 20, 20, 60, 36, 20, 44, 64, 58);

export const OPERATIONS = [
  sun,
  mistake,
  line(ADA, VIOLET, 52, 118, 52, 70, 118, 70, 118, 118, 52, 118),
  line(ADA, VIOLET, 42, 74, 85, 34, 128, 74),
  line(ADA, BLUE, 78, 118, 78, 92, 94, 92, 94, 118),
  line(ADA, BLUE, 60, 80, 72, 80, 72, 92, 60, 92, 60, 80),
  line(ADA, BLUE, 100, 80, 112, 80, 112, 92, 100, 92, 100, 80),
  line(ADA, VIOLET, 104, 50, 104, 34, 112, 34, 112, 58),
  line(BEN, TEAL, 12, 120, 228, 120),
  line(BEN, AMBER, 178, 118, 178, 90),
  line(BEN, TEAL, ...circle(178, 76, 15)),
  line(BEN, TEAL, 22, 118, 22, 104, 18, 98, 22, 104, 27, 99),
  line(BEN, TEAL, 208, 118, 208, 106, 203, 100, 208, 106, 213, 101),
  line(ADA, AMBER, 108, 26, 112, 20, 108, 14, 113, 8),
  { kind: "visibility", ...stamp(BEN), visible: false, seqs: [mistake.seq] },
  { kind: "move", ...stamp(ADA), targets: [{ site: BEN, seq: sun.seq }], dx: 56 * 8, dy: -8 * 8 },
];
