// Writes JPEG pictures as the pages of a PDF (ISO 32000-1, §7.5 and §8.9). No browser needed.

/** Acrobat shows no larger pages. */
const SIDE_MAX = 14_400;

/** `page` is in points, 72 per inch. @typedef {{jpeg: Uint8Array, pixels: {width: number, height: number}, page: {width: number, height: number}}} Sheet */

/** A page, its content and its image. @param {Sheet} sheet @param {number} first the number of the first object */
function objectsOf({ jpeg, pixels, page }, first) {
  const factor = Math.min(1, SIDE_MAX / Math.max(page.width, page.height));
  const [width, height] = [page.width, page.height].map((side) => (side * factor).toFixed(2));
  const drawing = `${width} 0 0 ${height} 0 0 cm /Board Do`;
  const image = `/Type /XObject /Subtype /Image /Width ${pixels.width} /Height ${pixels.height} /ColorSpace /DeviceRGB /BitsPerComponent 8 /Filter /DCTDecode`;
  return [
    [`<< /Type /Page /Parent 2 0 R /MediaBox [0 0 ${width} ${height}] /Contents ${first + 1} 0 R /Resources << /XObject << /Board ${first + 2} 0 R >> >> >>`],
    [`<< /Length ${drawing.length} >>\nstream\n${drawing}\nendstream`],
    [`<< ${image} /Length ${jpeg.length} >>\nstream\n`, jpeg, "\nendstream"],
  ];
}

/** @param {Sheet[]} sheets */
export function pdfOf(sheets) {
  const objects = [
    ["<< /Type /Catalog /Pages 2 0 R >>"],
    [`<< /Type /Pages /Kids [${sheets.map((_, at) => `${3 + 3 * at} 0 R`).join(" ")}] /Count ${sheets.length} >>`],
    ...sheets.flatMap((sheet, at) => objectsOf(sheet, 3 + 3 * at)),
  ];
  /** @type {(string | Uint8Array)[]} */
  const parts = ["%PDF-1.4\n"];
  const places = objects.map((object, at) => {
    const place = lengthOf(parts);
    parts.push(`${at + 1} 0 obj\n`, ...object, "\nendobj\n");
    return place;
  });
  const table = places.map((place) => `${String(place).padStart(10, "0")} 00000 n \n`).join("");
  const end = lengthOf(parts);
  parts.push(`xref\n0 ${objects.length + 1}\n0000000000 65535 f \n${table}trailer\n<< /Size ${objects.length + 1} /Root 1 0 R >>\nstartxref\n${end}\n%%EOF\n`);
  return new Blob(parts.map((part) => (typeof part === "string" ? part : new Uint8Array(part))), { type: "application/pdf" });
}

/** Text here is ASCII: a letter is a byte. @param {(string | Uint8Array)[]} parts */
const lengthOf = (parts) => parts.reduce((sum, { length }) => sum + length, 0);
