// Lays out pages as people do. Each layout knows the order that its author means, and uses no code of the board.

/** In pixels. `sheet` is a page of a PDF. @typedef {{x: number, y: number, width: number, height: number, isSheet?: boolean, turn?: number}} Meant */
/** @typedef {(least?: number, most?: number) => number} Roll */

const PAPERS = [
  { width: 827, height: 1169 },
  { width: 1169, height: 827 },
  { width: 1300, height: 731 },
  { width: 400, height: 600 },
];

/** @param {Roll} roll @param {number} least @param {number} most both included */
export const whole = (roll, least, most) => Math.floor(roll(least, most + 1));

/** @template T @param {Roll} roll @param {T[]} list */
export const pick = (roll, list) => /** @type {T} */ (list[whole(roll, 0, list.length - 1)]);

/** @param {Roll} roll @param {{x: number, count: number, papers: typeof PAPERS}} wish @returns {Meant[]} */
function pdf(roll, { x, count, papers }) {
  let y = 0;
  return Array.from({ length: count }, () => {
    const page = { x, y, ...pick(roll, papers), isSheet: true };
    y += page.height + 64;
    return page;
  });
}

/** @param {Roll} roll @param {{columns: number, count: number, crooked?: number}} wish @returns {Meant[]} */
function grid(roll, { columns, count, crooked = 0 }) {
  const width = whole(roll, 260, 960);
  const height = whole(roll, 400, 700);
  const across = width * (1 + 2 * crooked) + whole(roll, 20, 200);
  const down = height * (1 + 2 * crooked) + whole(roll, 20, 200);
  return Array.from({ length: count }, (_, at) => ({
    x: (at % columns) * across + roll(-crooked, crooked) * width,
    y: Math.floor(at / columns) * down + roll(-crooked, crooked) * height,
    width,
    height,
  }));
}

/** @param {Meant[]} pages @param {number} dx @param {number} dy */
const shifted = (pages, dx, dy) => pages.map((page) => ({ ...page, x: page.x + dx, y: page.y + dy }));
/** @param {Meant[]} pages */
const rightOf = (pages) => Math.max(...pages.map((page) => page.x + page.width));
/** @param {Meant[]} pages */
const bottomOf = (pages) => Math.max(...pages.map((page) => page.y + page.height));

/** @param {Roll} roll @param {typeof PAPERS} papers @param {() => number} count */
function sideBySide(roll, papers, count) {
  const first = pdf(roll, { x: 0, count: count(), papers });
  // Earlier releases left 40 pixels between two PDFs, which is less than between two pages.
  return [...first, ...pdf(roll, { x: rightOf(first) + pick(roll, [40, 900]), count: count(), papers })];
}

/** The layouts in which no frames overlap. @type {Record<string, (roll: Roll) => Meant[]>} */
export const TIDY = {
  "a PDF with pages of different sizes": (roll) => pdf(roll, { x: 0, count: whole(roll, 2, 9), papers: PAPERS }),
  "two equal PDFs side by side": (roll) => {
    const count = whole(roll, 2, 5);
    return sideBySide(roll, [pick(roll, PAPERS)], () => count);
  },
  "two different PDFs side by side": (roll) => sideBySide(roll, PAPERS, () => whole(roll, 1, 6)),
  "two PDFs that have lost pages": (roll) =>
    sideBySide(roll, PAPERS, () => 6).filter((_, at) => at === 5 || roll() < 0.5),
  "a row of slides": (roll) => grid(roll, { columns: 99, count: whole(roll, 2, 9) }),
  "a column of slides": (roll) => grid(roll, { columns: 1, count: whole(roll, 2, 9) }),
  "a grid": (roll) => grid(roll, { columns: whole(roll, 2, 4), count: whole(roll, 4, 14) }),
  "a crooked grid": (roll) => grid(roll, { columns: whole(roll, 2, 4), count: whole(roll, 4, 14), crooked: 0.15 }),
  "a row of frames of different sizes": (roll) => {
    const share = pick(roll, [0, 0.5, 1]);
    return grid(roll, { columns: 99, count: 6 }).map((page) => {
      const height = whole(roll, 100, 900);
      return { ...page, y: -share * height, width: page.width * roll(0.3, 1), height };
    });
  },
};

/** @type {Record<string, (roll: Roll) => Meant[]>} */
export const LAYOUTS = {
  ...TIDY,
  "a row that climbs": (roll) => grid(roll, { columns: 99, count: 12 }).map((page, at) => ({ ...page, y: -at * 70 })),
  "a grid of turned frames": (roll) =>
    grid(roll, { columns: 3, count: 9, crooked: 0.05 }).map((page) => ({
      ...page,
      turn: pick(roll, [400, 35_500, 18_000]),
    })),
  "a PDF with a page on its side": (roll) =>
    pdf(roll, { x: 0, count: 5, papers: PAPERS.slice(0, 1) }).map((page) => ({ ...page, turn: pick(roll, [0, 9000]) })),
  "frames that overlap like cards": (roll) => {
    const step = pick(roll, [100, 300, 500]);
    return Array.from({ length: 6 }, (_, at) => ({ x: at * step, y: roll(-30, 30), width: 600, height: 400 }));
  },
  "frames within frames": (roll) =>
    grid(roll, { columns: 2, count: 4 }).flatMap((outer) => {
      const inner = [0, 1, 2, 3].map((at) => ({
        x: outer.x + (0.05 + (at % 2) * 0.5) * outer.width,
        y: outer.y + (0.05 + (at >> 1) * 0.5) * outer.height,
        width: 0.4 * outer.width,
        height: 0.4 * outer.height,
      }));
      return [outer, ...inner.slice(0, whole(roll, 0, 4))];
    }),
  "a tall frame beside a grid": (roll) => {
    const slides = grid(roll, { columns: 2, count: 4 });
    const tall = { x: -500, y: 0, width: 400, height: bottomOf(slides) };
    return roll() < 0.5 ? [tall, ...slides] : [...slides, { ...tall, x: rightOf(slides) + 60 }];
  },
  "a title above columns": (roll) => {
    const columns = grid(roll, { columns: 4, count: 4 });
    return [{ x: 0, y: -260, width: rightOf(columns), height: 200 }, ...columns];
  },
  "slides beside or below a PDF": (roll) => {
    const pages = pdf(roll, { x: 0, count: 4, papers: PAPERS.slice(0, 1) });
    const slides = grid(roll, { columns: 2, count: 4 }).map((page) => ({ ...page, width: Math.min(page.width, 800) }));
    return [...pages, ...(roll() < 0.5 ? shifted(slides, 900, 500) : shifted(slides, 0, bottomOf(pages) + 100))];
  },
};
