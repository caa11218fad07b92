// Loads the parts of a page that it does not need at once.

const RETRY_MS = 2000;
const SIGNS = /** @type {const} */ (["keydown", "pointerdown", "pointermove", "touchstart", "wheel", "focusin"]);

/**
 * Waits until somebody is about to need one of these: it comes into sight, or there is a hand at the page.
 * @param {readonly HTMLElement[]} elements
 * @returns {Promise<void>}
 */
export function wanted(elements) {
  return new Promise((resolve) => {
    const watch = new IntersectionObserver((entries) => {
      if (entries.some(({ isIntersecting }) => isIntersecting)) finish();
    });
    const finish = () => {
      watch.disconnect();
      for (const sign of SIGNS) removeEventListener(sign, finish);
      resolve();
    };
    for (const each of elements) watch.observe(each);
    for (const sign of SIGNS) addEventListener(sign, finish, { passive: true });
  });
}

/**
 * Repeats an import until the network delivers it. Older browsers remember a failed import and need a reload.
 * @template T
 * @param {() => Promise<T>} load
 * @returns {Promise<T>}
 */
export async function retryImport(load) {
  for (;;) {
    try {
      return await load();
    } catch (error) {
      // Every browser names the module in the error of a failed download. Other errors come from the script itself.
      if (!(error instanceof TypeError && error.message.includes("module"))) throw error;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}
