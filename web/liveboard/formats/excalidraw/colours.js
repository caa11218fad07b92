// Reads the colours of Excalidraw elements, which may be any that CSS knows.

export const INK = 0x1e1e1e;
export const WHITE = 0xffffff;

/** 0xRRGGBB, and the opacity from 0 to 1. @param {any} text @returns {[color: number, alpha: number]} */
function parsed(text) {
  if (!text || text === "transparent") return [INK, 0];
  const canvas =
    String(text).startsWith("#") || !globalThis.OffscreenCanvas ? null : new OffscreenCanvas(1, 1).getContext("2d");
  // A canvas translates to `#rrggbb` or `rgba(…)`.
  if (canvas) canvas.fillStyle = text;
  const css = String(canvas?.fillStyle ?? text);
  const [, red, green, blue, alpha] = /^rgba\((\d+), (\d+), (\d+), ([\d.]+)\)$/.exec(css) ?? [];
  if (alpha) return [(Number(red) << 16) | (Number(green) << 8) | Number(blue), Number(alpha)];
  const [, color, opacity = "ff"] =
    /^#([\da-f]{6})([\da-f]{2})?$/i.exec(css.length < 6 ? css.replace(/\w/g, "$&$&") : css) ?? [];
  return color ? [parseInt(color, 16), parseInt(opacity, 16) / 255] : [INK, 1];
}

/** Null for a colour that does not show. @param {any} text */
export function colorOf(text) {
  const [color, alpha] = parsed(text);
  return alpha ? color : null;
}

/** From 0 to 1. @param {any} text */
export const opacityOf = (text) => parsed(text)[1];

/** Mixes a colour with the paper beneath it. @param {number} color @param {number} share of the colour */
export const tint = (color, share, paper = WHITE) =>
  [16, 8, 0].reduce(
    (sum, shift) =>
      sum + (Math.round(share * ((color >> shift) & 255) + (1 - share) * ((paper >> shift) & 255)) << shift),
    0,
  );
