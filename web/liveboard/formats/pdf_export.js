// A picture as a PDF of one page (ISO 32000-1, §7.5 and §8.9). No browser needed.

/** Acrobat shows no larger pages. */
const SIDE_MAX = 14_400;

/**
 * @param {Uint8Array} jpeg @param {{width: number, height: number}} pixels of the picture
 * @param {{width: number, height: number}} page in points, a 72nd of an inch
 */
export function pdfOf(jpeg, pixels, page) {
  const factor = Math.min(1, SIDE_MAX / Math.max(page.width, page.height));
  const [width, height] = [page.width, page.height].map((side) => (side * factor).toFixed(2));
  const drawing = `${width} 0 0 ${height} 0 0 cm /Board Do`;
  const image = `/Type /XObject /Subtype /Image /Width ${pixels.width} /Height ${pixels.height} /ColorSpace /DeviceRGB /BitsPerComponent 8 /Filter /DCTDecode`;
  /** @type {(string | Uint8Array)[][]} */
  const objects = [
    ["<< /Type /Catalog /Pages 2 0 R >>"],
    ["<< /Type /Pages /Kids [3 0 R] /Count 1 >>"],
    [`<< /Type /Page /Parent 2 0 R /MediaBox [0 0 ${width} ${height}] /Contents 4 0 R /Resources << /XObject << /Board 5 0 R >> >> >>`],
    [`<< /Length ${drawing.length} >>\nstream\n${drawing}\nendstream`],
    [`<< ${image} /Length ${jpeg.length} >>\nstream\n`, jpeg, "\nendstream"],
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
