// The board's tools, in the toolbar's order.

/**
 * @typedef {object} ToolRow
 * @property {string} label
 * @property {string} key
 * @property {"select" | "hand" | "ink" | "eraser" | "shape" | "text" | "laser"} kind chooses the class, which may load later
 * @property {number} number in presence
 * @property {string} icon an SVG path, 24 units wide
 * @property {import("../../panels/toolbar.js").StyleName[]} [styles] what the style panel offers for it
 * @property {boolean} [isRare] on a phone it is behind "More tools"
 * @property {boolean} [isForViewers]
 */

/** @type {Record<string, ToolRow>} */
// biome-ignore format: a table
export const TOOLS = {
  select: { label: "Select", key: "V", kind: "select", number: 0,
    icon: "M6 3.5l12 8.5-5.4 1.1 3.2 6-2.4 1.2-3.1-6.1L6 18.4z" },
  hand: { label: "Move the board", key: "H", kind: "hand", number: 0, isRare: true, isForViewers: true,
    icon: "M8 12V6.2a1.6 1.6 0 0 1 3.2 0V11m0-5.8a1.6 1.6 0 0 1 3.2 0V11m0-4.4a1.6 1.6 0 0 1 3.2 0v7.2c0 4-2.4 6.7-6 6.7-2.8 0-4.4-1.1-5.8-3.6l-2.3-4.1a1.5 1.5 0 0 1 2.6-1.5L8 14" },
  pen: { label: "Pen", key: "P", kind: "ink", number: 1, styles: ["color", "width"],
    icon: "M4 20l1-4.5L16.2 4.3a1.7 1.7 0 0 1 2.4 0l1.1 1.1a1.7 1.7 0 0 1 0 2.4L8.5 19zM14 6.5l3.5 3.5" },
  highlighter: { label: "Highlighter", key: "M", kind: "ink", number: 2, styles: ["color", "width"], isRare: true,
    icon: "M9.5 13.5L17 4l4 4-9.5 7.5M9.5 13.5l2 2-2.5 3H4.5l3-3zM3.5 21h9" },
  eraser: { label: "Eraser", key: "E", kind: "eraser", number: 3,
    icon: "M9.5 19.5h11M4.2 14.2l9.6-9.6a1.6 1.6 0 0 1 2.3 0l3.8 3.8a1.6 1.6 0 0 1 0 2.3l-8.8 8.8H9.5l-5.3-5.3a0 0 0 0 1 0 0zM9 9.4l6.2 6.2" },
  arrow: { label: "Arrow", key: "A", kind: "shape", number: 4, styles: ["color", "width", "dash", "route", "heads"], isRare: true,
    icon: "M4.5 19.5l14-14M9.5 5.5h9v9" },
  line: { label: "Line", key: "L", kind: "shape", number: 4, styles: ["color", "width", "dash", "route"], isRare: true,
    icon: "M5 19L19 5" },
  rectangle: { label: "Rectangle", key: "R", kind: "shape", number: 4, styles: ["color", "width", "dash", "fill"],
    icon: "M5.5 5.5h13a1 1 0 0 1 1 1v11a1 1 0 0 1-1 1h-13a1 1 0 0 1-1-1v-11a1 1 0 0 1 1-1z" },
  diamond: { label: "Diamond", key: "D", kind: "shape", number: 4, styles: ["color", "width", "dash", "fill"], isRare: true,
    icon: "M12 3.5l8.5 8.5-8.5 8.5L3.5 12z" },
  ellipse: { label: "Ellipse", key: "O", kind: "shape", number: 4, styles: ["color", "width", "dash", "fill"], isRare: true,
    icon: "M12 4.5c4.4 0 8 3.4 8 7.5s-3.6 7.5-8 7.5-8-3.4-8-7.5 3.6-7.5 8-7.5z" },
  text: { label: "Text", key: "T", kind: "text", number: 5, styles: ["color", "letters"],
    icon: "M5 7V5h14v2M12 5v14M9.5 19h5" },
  note: { label: "Sticky note", key: "N", kind: "text", number: 5, styles: ["color", "letters", "fill"],
    icon: "M5 4.5h14a.5.5 0 0 1 .5.5v9.5l-5 5H5a.5.5 0 0 1-.5-.5V5a.5.5 0 0 1 .5-.5zM19.5 14.5h-5v5M8 9h8M8 12.5h4.5" },
  laser: { label: "Laser pointer", key: "K", kind: "laser", number: 6, isRare: true, isForViewers: true,
    icon: "M4 20l7.5-7.5M14 10l1.5-1.5M17.5 3v3M21 6.5h-3M19.8 9.8l-1.6-1.6M12.5 5.2l1.6 1.6" },
};
