// A tool whose script loads on first use.

/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("../editor_state.js").Tool} Tool */

/** What is done before the script is there is done when it has come. @implements {Tool} */
export class LazyTool {
  #load;
  #twiceEarly;
  /** @type {Tool | null} */
  #tool = null;
  /** What waits for the script, in its order; null before somebody asked for it. @type {((tool: Tool) => void)[] | null} */
  #waiting = null;
  /** Settles when the tool has loaded, or has failed to. @type {Promise<unknown> | undefined} */
  #loading;
  #hasLifted = false;

  /**
   * @param {() => Promise<Tool>} load
   * @param {(spot: Spot, passOn: () => Promise<unknown>) => void} [twiceEarly] answers a double click before the script is there
   */
  constructor(load, twiceEarly) {
    this.#load = load;
    this.#twiceEarly = twiceEarly;
  }

  get cursor() {
    return this.#tool?.cursor ?? "default";
  }

  get unfinished() {
    return this.#hasLifted ? this.#loading : undefined;
  }

  /** @param {Spot} spot */
  press(spot) {
    this.#do((tool) => tool.press(spot));
  }

  /** @param {Spot[]} spots */
  drag(spots) {
    this.#do((tool) => tool.drag(spots));
  }

  /** @param {Spot} spot */
  lift(spot) {
    this.#do((tool) => tool.lift(spot));
    this.#hasLifted = !this.#tool;
  }

  cancel() {
    this.#do((tool) => tool.cancel());
  }

  /** @param {Spot} spot */
  twice(spot) {
    const passOn = async () => {
      this.#do((tool) => tool.twice?.(spot));
      await this.#loading;
    };
    if (this.#tool) this.#tool.twice?.(spot);
    else this.#twiceEarly?.(spot, passOn);
  }

  /** @param {Spot | null} spot */
  menu(spot) {
    this.#do((tool) => tool.menu?.(spot));
  }

  /** @param {Spot} spot */
  repeat(spot) {
    this.#tool?.repeat?.(spot);
  }

  /** @param {Spot} spot */
  hover(spot) {
    this.#tool?.hover?.(spot);
  }

  /** The first frame with a tool in use asks for its script. @param {CanvasRenderingContext2D} context */
  draw(context) {
    if (!this.#tool) this.#do(() => {});
    return this.#tool?.draw?.(context) ?? false;
  }

  /** @param {(tool: Tool) => void} action */
  #do(action) {
    if (this.#tool) action(this.#tool);
    else if (this.#waiting) this.#waiting.push(action);
    else {
      this.#waiting = [action];
      this.#loading = this.#load().then(
        (tool) => {
          this.#tool = tool;
          for (const each of this.#waiting ?? []) each(tool);
        },
        // Without the host there is no script: the next use asks again.
        () => (this.#waiting = null),
      ).finally(() => (this.#hasLifted = false));
    }
  }
}
