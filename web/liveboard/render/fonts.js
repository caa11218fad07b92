// Loads the board's fonts when a text needs them, so that text looks the same everywhere.
// In the page and in its worker. fonts/README.md says where they are from.

export const FAMILY = "Quartet Board";
const FONT = `16px "${FAMILY}"`;
const BOARD = "/liveboard/fonts/";
/** Files by the characters that they are for. */
export const FILES = {
  "/assets/fonts/text.woff2": "U+20-A0, U+A7, U+B0, U+B7, U+D7, U+2013-2014, U+2018-2019, U+201C-201D, U+2026, U+20AC, U+2212",
  [`${BOARD}latin.woff2`]: "U+A1-A6, U+A8-AF, U+B1-B6, U+B8-D6, U+D8-24F, U+300-36F, U+1E00-1EFF, U+2000-2012, U+2015-2017, U+201A-201B, U+201E-2025, U+2027-20AB, U+20AD-218F",
  [`${BOARD}greek.woff2`]: "U+370-3FF, U+1F00-1FFF",
  [`${BOARD}cyrillic.woff2`]: "U+400-52F",
  [`${BOARD}hebrew.woff2`]: "U+590-5FF, U+FB1D-FB4F",
  [`${BOARD}arabic.woff2`]: "U+600-6FF, U+750-77F, U+8A0-8FF, U+FB50-FDFF, U+FE70-FEFC",
  [`${BOARD}symbols.woff2`]: "U+2190-2211, U+2213-27BF, U+2900-2BFF",
  [`${BOARD}kana.woff2`]: "U+3000-30FF, U+31F0-33FF, U+FE30-FE4F, U+FF00-FFEF",
  [`${BOARD}hangul.woff2`]: "U+1100-11FF, U+3130-318F, U+AC00-D7A3",
  [`${BOARD}han.woff2`]: "U+2E80-2FDF, U+3100-312F, U+3400-4DBF, U+4E00-9FFF, U+F900-FAFF",
};

const fonts = /** @type {FontFaceSet} */ (globalThis.document?.fonts ?? /** @type {any} */ (globalThis).fonts);
const faces = Object.entries(FILES).map(([file, unicodeRange]) => new FontFace(FAMILY, `url(${file})`, { unicodeRange }));
for (const face of faces) fonts.add(face);
let loaded = 0;

/**
 * Waits for a text's fonts, and says whether texts must be measured again. Measuring also loads fonts, so one may have
 * arrived since the last call. Without the host, the visitor's fonts stand in.
 * @param {string} text
 */
export async function loadFonts(text) {
  const isMissing = !fonts.check(FONT, text);
  // One file that fails ends the waiting for all.
  if (isMissing) await fonts.load(FONT, text).catch(() => fonts.ready);
  const before = loaded;
  loaded = faces.filter((face) => face.status === "loaded").length;
  return isMissing || loaded > before;
}
