// Full screen for one element. Older iPads know it only with a prefix, and iPhones not at all.

/** @typedef {{webkitFullscreenElement?: Element | null, webkitExitFullscreen?: () => void}} PrefixedDocument */
/** @typedef {{webkitRequestFullscreen?: () => void}} PrefixedElement */

const prefixed = /** @type {PrefixedDocument} */ (document);

const isFull = () => Boolean(document.fullscreenElement ?? prefixed.webkitFullscreenElement);

function leave() {
  if (!isFull()) return;
  if (document.exitFullscreen) document.exitFullscreen().catch(() => {});
  else prefixed.webkitExitFullscreen?.();
}

/**
 * Fills the screen until `signal` aborts. Where the browser refuses, the element stays as its styles show it.
 * @param {HTMLElement & PrefixedElement} element @param {AbortSignal} signal @param {() => void} onLeft the person has left full screen
 */
export function fillScreen(element, signal, onLeft) {
  for (const name of ["fullscreenchange", "webkitfullscreenchange"]) {
    document.addEventListener(name, () => isFull() || onLeft(), { signal });
  }
  signal.addEventListener("abort", leave);
  // Browsers allow it only just after a press, and warn otherwise.
  if (navigator.userActivation?.isActive === false) return;
  const asked = element.requestFullscreen ? element.requestFullscreen() : element.webkitRequestFullscreen?.();
  Promise.resolve(asked).then(
    () => signal.aborted && leave(),
    () => {},
  );
}
