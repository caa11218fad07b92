// Writes JPEG pictures onto the pages of a PDF (ISO 32000-1, §7.5 and §8.9). No browser needed.

/** Acrobat shows no larger pages, unless they have a larger unit. */
const SIDE_MAX = 14_400;

/** A picture's place counts from the page's upper left corner. @typedef {{jpeg: Uint8Array | Blob, pixels: {width: number, height: number}, x: number, y: number, width: number, height: number}} Patch */
/** Lengths are in points, 72 per inch. A page that is too large shrinks, unless it `keepsSize`. @typedef {{width: number, height: number, patches: Patch[], keepsSize?: boolean}} PdfPage */
/** @typedef {string | Uint8Array | Blob} Piece */

/** The points per unit of a page. @param {PdfPage} page */
const userUnitOf = ({ width, height, keepsSize }) => (keepsSize ? Math.ceil(Math.max(width, height) / SIDE_MAX) : 1);

/** A page, its content and its images. @param {PdfPage} page @param {number} first the number of the first object */
function objectsOf(page, first) {
  const { patches } = page;
  const unit = userUnitOf(page);
  const factor = Math.min(1 / unit, SIDE_MAX / Math.max(page.width, page.height));
  const lengths = (/** @type {number[]} */ ...values) => values.map((value) => (value * factor).toFixed(5).replace(/0{1,3}$/, "")).join(" ");
  const paper = `1 g 0 0 ${lengths(page.width, page.height)} re f\n`;
  const drawing = paper + patches.map(({ x, y, width, height }, at) => `q ${lengths(width, 0, 0, height, x, page.height - y - height)} cm /P${at} Do Q`).join("\n");
  const names = patches.map((_, at) => `/P${at} ${first + 2 + at} 0 R`).join(" ");
  const size = `/MediaBox [0 0 ${lengths(page.width, page.height)}]${unit > 1 ? ` /UserUnit ${unit}` : ""}`;
  return [
    [`<< /Type /Page /Parent 2 0 R ${size} /Contents ${first + 1} 0 R /Resources << /XObject << ${names} >> >> >>`],
    [`<< /Length ${drawing.length} >>\nstream\n${drawing}\nendstream`],
    ...patches.map(({ jpeg, pixels }) => {
      const image = `/Type /XObject /Subtype /Image /Width ${pixels.width} /Height ${pixels.height} /ColorSpace /DeviceRGB /BitsPerComponent 8 /Filter /DCTDecode`;
      return [`<< ${image} /Length ${bytesOf(jpeg)} >>\nstream\n`, jpeg, "\nendstream"];
    }),
  ];
}

/** @param {PdfPage[]} pages */
export function pdfOf(pages) {
  /** @type {Piece[][]} */
  const objects = [["<< /Type /Catalog /Pages 2 0 R >>"], []];
  const kids = pages.map((page) => {
    const first = objects.length + 1;
    objects.push(...objectsOf(page, first));
    return `${first} 0 R`;
  });
  objects[1] = [`<< /Type /Pages /Kids [${kids.join(" ")}] /Count ${pages.length} >>`];
  const header = pages.some((page) => userUnitOf(page) > 1) ? "%PDF-1.6\n" : "%PDF-1.4\n";
  /** @type {Piece[]} */
  const parts = [header];
  let end = header.length;
  const places = objects.map((object, at) => {
    const place = end;
    for (const piece of [`${at + 1} 0 obj\n`, ...object, "\nendobj\n"]) {
      parts.push(piece);
      end += bytesOf(piece);
    }
    return place;
  });
  const table = places.map((place) => `${String(place).padStart(10, "0")} 00000 n \n`).join("");
  parts.push(`xref\n0 ${objects.length + 1}\n0000000000 65535 f \n${table}trailer\n<< /Size ${objects.length + 1} /Root 1 0 R >>\nstartxref\n${end}\n%%EOF\n`);
  return new Blob(/** @type {BlobPart[]} */ (parts), { type: "application/pdf" });
}

/** Text here is ASCII: a letter is a byte. @param {Piece} piece */
const bytesOf = (piece) => (piece instanceof Blob ? piece.size : piece.length);
