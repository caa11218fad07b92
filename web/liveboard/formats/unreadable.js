// Says what a file is that the board cannot open, and what to do with it.

const [AS_PDF, AS_PICTURE] = ["Save it as PDF, and open that.", "Save it as PNG or JPEG, and open that."];
/** Each pattern is tried on a file's media type and name. @type {[RegExp, string, string][]} */
const KINDS = [
  [/\.(docx?|odt|rtf|pages|epub|html?|one)$/, "a document", AS_PDF],
  [/\.(pptx?|ppsx?|odp|key|notebook|flipchart)$/, "a presentation", AS_PDF],
  [/\.(xls[xm]?|ods|numbers|[ct]sv)$/, "a spreadsheet", "Copy its cells, and paste them."],
  [/\.(drawio|vsdx?|odg|fig|sketch|eps)$/, "another program's drawing", "Save it as SVG or PDF, and open that."],
  [/\.(hei[cf]|tiff?|psd|jxl|dng)$/, "a kind of picture", AS_PICTURE],
  [/\.(zip|7z|rar|tar|t?gz|svgz)$/, "an archive", "Unpack it first."],
  [/\.(txt|md)$/, "a text file", "Copy its text, and paste it."],
  [/^(audio|video)\//, "a sound or video file", "Add a link to it instead."],
];

/** @param {File} file @param {string} otherwise for a file of none of these kinds */
export function whyUnreadable({ name, type }, otherwise) {
  const [, kind, advice] = KINDS.find(([pattern]) => pattern.test(`${type} ${name.toLowerCase()}`)) ?? [];
  return kind ? `${name} is ${kind} that the board cannot open. ${advice}` : `${name}: ${otherwise}`;
}
