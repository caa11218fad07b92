// What an operation needs from its caller, so that the page offers no button that only refuses. Pure.

/**
 * @typedef {object} Caller
 * @property {boolean} isAdmin
 * @property {boolean} needsKey whether the gateway wants a key from this caller
 * @property {string | null} model one that the gateway offers to this caller
 *
 * @typedef {object} Need
 * @property {string} words
 * @property {string} [tag] stands in the operation's row
 * @property {string} [opener] the button that reveals the form; without one, the page cannot send the operation
 */

const TAKES_FILE = /\/(v1\/(files|audio\/trans\w+|images\/(edits|variations))|raft\/replays|\{room\}\/images)$/;

/** @param {import("./openapi.js").ApiOperation} operation */
export function takesKey({ system, isAdmin, responses }) {
  return system === "gateway" && !isAdmin && responses.some(([status]) => status === "401");
}

/**
 * @param {import("./openapi.js").ApiOperation} operation
 * @param {Caller} caller
 * @returns {Need | null} null if the caller can send it
 */
export function needOf(operation, caller) {
  const { path, method, isAdmin, description = "" } = operation;
  if (method === "POST" && TAKES_FILE.test(path)) return { words: "This takes a file. Send it with curl or an SDK." };
  if (isAdmin) return caller.isAdmin ? null : { tag: "admin", words: description, opener: "Show the form" };
  if (takesKey(operation) && (caller.needsKey || (!caller.isAdmin && /\/(v1\/(files|batches)|mcp$)/.test(path)))) {
    return { tag: "key", words: "This needs a gateway key from this site’s administrator.", opener: "I have a key" };
  }
  if (/\/frontrow\/door\/api\//.test(path) && !caller.isAdmin) {
    return { tag: "staff", words: "This needs an account for the door.", opener: "I am signed in" };
  }
  const isSigned = /\/frontrow\/payments\/(events|stripe)$/.test(path);
  return isSigned ? { words: "Only the payment provider can send this, with its signature." } : null;
}
