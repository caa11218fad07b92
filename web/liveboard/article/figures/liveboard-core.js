// Loads the parts of Liveboard that its figures run. The page imports them from the plugin, and a recording from disk.

/**
 * @typedef {typeof import("../../core/codec.js") & typeof import("../../core/opset.js")
 *   & typeof import("../../core/picture.js")} Core
 */

/**
 * @param {(path: string) => Promise<object>} load imports a module by its path on the site
 * @param {string[]} more further modules below /liveboard
 * @returns {Promise<any>} the exports of all modules in one object
 */
export async function loadCore(load, ...more) {
  const paths = ["core/codec.js", "core/opset.js", "core/picture.js", ...more];
  return Object.assign({}, ...(await Promise.all(paths.map((path) => load(`/liveboard/${path}`)))));
}

export const ADA = "ada0000000000000";
export const BEN = "be00000000000000";
