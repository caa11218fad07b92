// Writes JPEG pictures onto the pages of a PDF (ISO 32000-1, §7.5 and §8.9). No browser needed.

/** Acrobat shows no larger pages. */
const SIDE_MAX = 14_400;

/** A picture's place counts from the page's upper left corner. @typedef {{jpeg: Uint8Array, pixels: {width: number, height: number}, x: number, y: number, width: number, height: number}} Patch */
/** Lengths are in points, 72 per inch. @typedef {{width: number, height: number, patches: Patch[]}} Sheet */

/** A page, its content and its images. @param {Sheet} sheet @param {number} first the number of the first object */
function objectsOf({ patches, ...page }, first) {
  const factor = Math.min(1, SIDE_MAX / Math.max(page.width, page.height));
  const lengths = (/** @type {number[]} */ ...values) => values.map((value) => (value * factor).toFixed(2)).join(" ");
  const paper = `1 g 0 0 ${lengths(page.width, page.height)} re f\n`;
  const drawing = paper + patches.map(({ x, y, width, height }, at) => `q ${lengths(width, 0, 0, height, x, page.height - y - height)} cm /P${at} Do Q`).join("\n");
  const names = patches.map((_, at) => `/P${at} ${first + 2 + at} 0 R`).join(" ");
  return [
    [`<< /Type /Page /Parent 2 0 R /MediaBox [0 0 ${lengths(page.width, page.height)}] /Contents ${first + 1} 0 R /Resources << /XObject << ${names} >> >> >>`],
    [`<< /Length ${drawing.length} >>\nstream\n${drawing}\nendstream`],
    ...patches.map(({ jpeg, pixels }) => {
      const image = `/Type /XObject /Subtype /Image /Width ${pixels.width} /Height ${pixels.height} /ColorSpace /DeviceRGB /BitsPerComponent 8 /Filter /DCTDecode`;
      return [`<< ${image} /Length ${jpeg.length} >>\nstream\n`, jpeg, "\nendstream"];
    }),
  ];
}

/** @param {Sheet[]} sheets */
export function pdfOf(sheets) {
  /** @type {(string | Uint8Array)[][]} */
  const objects = [["<< /Type /Catalog /Pages 2 0 R >>"], []];
  const kids = sheets.map((sheet) => {
    const first = objects.length + 1;
    objects.push(...objectsOf(sheet, first));
    return `${first} 0 R`;
  });
  objects[1] = [`<< /Type /Pages /Kids [${kids.join(" ")}] /Count ${sheets.length} >>`];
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
  return new Blob(/** @type {BlobPart[]} */ (parts), { type: "application/pdf" });
}

/** Text here is ASCII: a letter is a byte. @param {(string | Uint8Array)[]} parts */
const lengthOf = (parts) => parts.reduce((sum, { length }) => sum + length, 0);
