// Says why the server has no space for this page's changes.

/** By the `detail` of the refusal "rate". */
const CAUSES = [
  "The server has no memory left for your boards. Close boards that you do not need, or save this one as JSON and open that on a new board.",
  "The server’s storage for boards is full. Ask its administrator to make space.",
  "Your address has used its share of the storage. Delete a board that you own or its history, or ask the administrator.",
  "Your address has used its share of the demo board. Choose “Keep this drawing”.",
];

/** @param {number} cause @param {boolean} isKept whether the browser stores unsaved changes */
export function noSpace(cause, isKept) {
  const where = isKept ? "in this browser" : "on this page";
  return `${CAUSES[cause] ?? "The server is busy."} Your changes stay ${where} and are saved when there is space.`;
}
