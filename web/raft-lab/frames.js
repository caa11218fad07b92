// Draws the page only when it has changed or something moves. Each frame costs processor time, however little it draws.

/** After a frame that took longer than this, the page rests, so that a slow device still handles input. */
const SLOW_FRAME_MS = 50;
const REST_MAX_MS = 1000;

export class Frames {
  #draw;
  #dueAt_ms = Infinity;
  #restsUntil_ms = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #isRequested = false;

  /** @param {(now_ms: number) => void} draw calls `request` if it needs another frame */
  constructor(draw) {
    this.#draw = draw;
  }

  /** @param {number} [within_ms] the longest wait for the frame. A hidden tab gets none. */
  request(within_ms = 0) {
    const now_ms = performance.now();
    const due_ms = Math.max(now_ms + within_ms, this.#restsUntil_ms);
    if (this.#isRequested || due_ms >= this.#dueAt_ms) return;
    this.#dueAt_ms = due_ms;
    clearTimeout(this.#timer);
    if (due_ms > now_ms) this.#timer = setTimeout(() => this.#next(), due_ms - now_ms);
    else this.#next();
  }

  #next() {
    const requested_ms = performance.now();
    this.#isRequested = true;
    requestAnimationFrame((now_ms) => {
      const took_ms = now_ms - requested_ms;
      if (took_ms > SLOW_FRAME_MS) this.#restsUntil_ms = now_ms + Math.min(2 * took_ms, REST_MAX_MS);
      this.#isRequested = false;
      this.#dueAt_ms = Infinity;
      this.#draw(now_ms);
    });
  }
}
