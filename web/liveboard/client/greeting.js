// Tells the strokes with which the demo's second screen greets a visitor from those that people drew.

import { ownValue } from "./attachments.js";

/** The key of the attachment that marks such a stroke, so that every visitor's page knows it. */
export const GREETING = "greeting";

/** A stroke with somebody's comment, vote or link counts as their work. @param {import("../core/types.d.ts").Shown} shown */
export const isGreeting = (shown) => ownValue(shown, GREETING) !== undefined && shown.features?.said.length === 1;

/** Whether the board shows anything that a person drew. @param {import("../geometry/scene.js").Scene} scene */
export function hasDrawing(scene) {
  for (const shown of scene.marks()) if (!isGreeting(shown)) return true;
  return false;
}
