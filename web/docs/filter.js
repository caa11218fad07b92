// Decides which operations of the API a filter shows. Pure.

const METHODS = new Set(["get", "post", "put", "patch", "delete"]);

/**
 * Whether an operation fits every word of the filter, in any case and order.
 *
 * The name of a method finds only that method, because "get" is also part of "budget". Any other word finds part of
 * the path, the summary or the system's name. A path with values in it, as a log shows it, finds its operation.
 * @param {Pick<import("./openapi.js").ApiOperation, "method" | "path" | "summary">} operation
 * @param {string} system
 * @param {string} filter
 */
export function matches({ method, path, summary }, system, filter) {
  const text = `${path} ${summary.replaceAll("`", "")} ${system}`.toLowerCase();
  return filter
    .toLowerCase()
    .split(/\s+/)
    .every((word) => (METHODS.has(word) ? word === method.toLowerCase() : text.includes(word) || fills(word, path)));
}

/**
 * Whether an address is a path with its parameters put in. Its origin and query do not count.
 * @param {string} address
 * @param {string} path
 */
function fills(address, path) {
  const given = address.replace(/^https?:\/\/[^/]*|[?#].*$/g, "").split("/");
  const wanted = path.toLowerCase().split("/");
  return given.length === wanted.length && wanted.every((part, at) => part.startsWith("{") || part === given[at]);
}
