// Notices a code that stays before the camera and is not read. Pure: the caller has the clock.

/** The host has had two pictures of a code by then. */
export const UNREAD_MS = 2500;
/** A hand shakes, so a code that is held to the camera is missing from the pictures for up to so long. */
export const SHAKE_MS = 1000;

export class UnreadCode {
  /** @type {number | null} when the code came before the camera, or was last read */
  #since = null;
  /** @type {number | null} since when the pictures show no code */
  #lostAt = null;
  #isReported = false;

  /**
   * Takes each picture's reading.
   * @param {import("./qr-decode.js").Reading} reading
   * @param {number} now in milliseconds
   * @returns {boolean} true once per code, so that the verdict of a search by name stays on the screen
   */
  isDue({ code, seesCode }, now) {
    if (code === "" && !seesCode) {
      this.#lostAt ??= now;
      return false;
    }
    const wasAway = this.#lostAt !== null && now - this.#lostAt > SHAKE_MS;
    this.#lostAt = null;
    if (code !== "" || wasAway || this.#since === null) {
      this.#since = now;
      this.#isReported = false;
    }
    if (this.#isReported || now - this.#since < UNREAD_MS) return false;
    this.#isReported = true;
    return true;
  }
}
