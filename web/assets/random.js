// Seeds, and random numbers that repeat, for pictures and demonstrations.

/** A seed for a new attack, of at most nine digits. */
export function newSeed() {
  return Math.floor(Math.random() * 1e9);
}

/**
 * Numbers from 0 to 1 that follow from the seed (mulberry32).
 * @param {number} seed
 * @returns {() => number}
 */
export function seeded(seed) {
  let state = Math.trunc(seed) >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296;
  };
}
