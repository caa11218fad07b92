// Scripts and looks of a plugin: they are served only while it runs, so nothing outside of it imports them.

/**
 * @param {string} path of a module, such as "/tide/gauge.js"
 * @returns {Promise<any>}
 */
export function fromPlugin(path) {
  return import(path);
}

/**
 * Adds a style sheet to the page, once.
 * @param {string} path
 * @returns {Promise<void>} when it applies
 */
export function stylesFromPlugin(path) {
  if (document.querySelector(`link[href="${path}"]`) !== null) return Promise.resolve();
  const link = Object.assign(document.createElement("link"), { rel: "stylesheet", href: path });
  return new Promise((resolve, reject) => {
    link.onload = () => resolve();
    link.onerror = () => reject(new Error(`${path} was not served`));
    document.head.append(link);
  });
}
