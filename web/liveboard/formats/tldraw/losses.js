// Reports what a tldraw file holds beyond the shapes that the reader draws.

import { hasContent, TLDRAW } from "../known_fields.js";

const NAME_LETTERS_MAX = 24;
/** tldraw numbers the pages that nobody has named. */
const DEFAULT_PAGE_NAME = /^Page( \d+)?$/;
const CONTAINERS = ["group", "frame"];

/** @param {unknown} name */
const short = (name) => String(name).slice(0, NAME_LETTERS_MAX);

/** @param {any[]} records @param {(what: string) => void} lose @param {import("../known_fields.js").UnknownFields} unknown */
export function reportUnread(records, lose, unknown) {
  const shapes = new Map(records.flatMap((record) => (record.typeName === "shape" ? [[record.id, record]] : [])));
  for (const record of records) {
    const { typeName, type, name } = record;
    if (!TLDRAW.records.has(typeName)) lose(`records of the type ${short(typeName)}`);
    if (typeName === "page" && name && !DEFAULT_PAGE_NAME.test(name)) lose("names of pages");
    if (typeName === "binding" && (type ?? "arrow") !== "arrow") lose(`connections of the type ${short(type)}`);
  }
  for (const shape of shapes.values()) {
    const props = shape.props ?? {};
    unknown.check(shape, TLDRAW.shape);
    unknown.check(props, TLDRAW.props);
    const parent = shapes.get(shape.parentId);
    if (parent && parent !== shape && !CONTAINERS.includes(parent.type)) lose("attachment of objects to other shapes");
    if (hasContent(shape.meta)) lose("data of other programs");
    if (props.altText) lose("descriptions of images");
    if (props.textFirstEditedBy) lose("authors of notes");
    if (shape.type === "frame" && (props.color ?? "black") !== "black") lose("colours of frames");
    if (JSON.stringify(props.richText)?.includes('"type":"link"')) lose("links inside texts");
    if (JSON.stringify(props.richText)?.includes('"type":"strike"')) lose("lines through text");
  }
}
