// Colours for canvas and CSS. They are the same in every theme, because pictures cannot follow a theme.

/** The ground for an import that would not show on the board's paper. */
export const DARK_PAPER = 0x191b20;

/** Whether a colour is nearly white. @param {number} color */
export const isPale = (color) => (color & 0xc0c0c0) === 0xc0c0c0;

/** The line around a note, which sets it off from other notes of its colour. @param {number} paper the note's colour */
export const edgeOf = (paper) => (paper & 0x808080 ? "#00000052" : "#ffffff80");

/** @param {number} value `#rrggbb` */
export const hexOf = (value) => `#${value.toString(16).padStart(6, "0")}`;

/**
 * The digits that make an imported fill translucent, until somebody chooses another fill.
 * @param {import("../core/types.d.ts").Shown} shown @param {unknown} percent
 */
export const alphaOf = ({ fill, operation }, percent) => (typeof percent === "number" && "fill" in operation && fill === operation.fill ? hexOf(Math.round(2.55 * percent) & 255).slice(5) : "");
