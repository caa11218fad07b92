// Keeps a canvas sharp on the device's screen, and its colours in step with the theme.

/** A larger canvas is drawn at a lower resolution, to limit the cost of a frame. */
const PIXELS_MAX = 4_000_000;
const SYSTEM_THEME = matchMedia("(prefers-color-scheme: dark)");

/** @param {HTMLCanvasElement} canvas */
export function contextOf(canvas) {
  const context = canvas.getContext("2d");
  if (context === null) throw new Error("this browser has no canvas");
  return context;
}

/**
 * Clears a canvas and sizes it in device pixels. The context then draws in CSS pixels.
 * @param {CanvasRenderingContext2D} context
 * @param {number} width
 * @param {number} height
 */
export function resizeCanvas(context, width, height, pixelsMax = PIXELS_MAX) {
  const ratio = Math.min(devicePixelRatio || 1, Math.sqrt(pixelsMax / Math.max(width * height, 1)));
  context.canvas.width = Math.round(width * ratio);
  context.canvas.height = Math.round(height * ratio);
  context.setTransform(ratio, 0, 0, ratio, 0, 0);
}

/**
 * Returns the colour of a CSS variable. It sets the element's `color`, since only a property resolves `light-dark()`.
 * @param {HTMLElement} element
 * @param {string} name
 */
export function themeColour(element, name) {
  element.style.color = `var(${name})`;
  return getComputedStyle(element).color;
}

/**
 * Calls a listener whenever the theme switch or the system changes the theme.
 * @param {() => void} listener
 */
export function watchTheme(listener) {
  document.addEventListener("themechange", listener);
  SYSTEM_THEME.addEventListener("change", listener);
}

/** @param {() => void} listener */
export function unwatchTheme(listener) {
  document.removeEventListener("themechange", listener);
  SYSTEM_THEME.removeEventListener("change", listener);
}
