// Keyboard shortcuts, on every layout. panels/help.js lists them.

import { TOOLS } from "../editor/tools/table.js";

const PLAIN = /** @type {Record<string, string>} */ ({
  "+": "zoom-in", "=": "zoom-in", "-": "zoom-out", 0: "zoom-reset", "?": "help", i: "image", c: "comments", f: "fit", delete: "delete", backspace: "delete",
  enter: "edit-words", "[": "thinner", "]": "broader", pageup: "front", pagedown: "back",
});
const WITH_SHIFT = /** @type {Record<string, string>} */ ({ p: "proof", f: "fit-selection" });
const WITH_CONTROL = /** @type {Record<string, string>} */ ({ z: "undo", y: "redo", a: "select-all", d: "duplicate", s: "save-json", o: "open-file", g: "group", k: "link", f: "search", "]": "front", "[": "back" });
const WITH_CONTROL_AND_SHIFT = /** @type {Record<string, string>} */ ({ z: "redo", g: "ungroup", l: "lock", "]": "front", "[": "back" });
const ALIKE = /** @type {Record<string, string>} */ ({ ı: "i", İ: "i", "؟": "?" });
/** What a US keyboard has on these keys, without and with Shift. */
const US = /** @type {Record<string, string[]>} */ ({ BracketLeft: ["["], BracketRight: ["]"], Minus: ["-"], Equal: ["=", "+"], Slash: ["/", "?"] });
const SYMBOL = /^[-+=?[\]]$/;

/** @typedef {Pick<KeyboardEvent, "key" | "code" | "ctrlKey" | "metaKey" | "altKey" | "shiftKey"> & Partial<KeyboardEvent>} Key */

/**
 * What a key stands for. The character that it types decides; in another script than Latin, its place does.
 * @param {Key} event
 * @returns {{tool?: string, command?: string, colour?: number} | null}
 */
export function shortcutOf(event) {
  const { key = "", code = "", ctrlKey, metaKey, altKey, shiftKey } = event;
  // Escape also cancels a gesture that holds Alt or Control.
  if (key === "Escape" && !event.isComposing) return { command: "deselect" };
  // Input methods may type full-width forms.
  const typed = (ALIKE[key] ?? key).replace(/[！-～]/, (wide) => wide.normalize("NFKC")).toLowerCase();
  // AltGr and Option count only where a layout needs them for a symbol. Windows reports AltGr as Ctrl+Alt.
  const isThirdLevel = altKey || event.getModifierState?.("AltGraph");
  if (event.isComposing || (isThirdLevel && !SYMBOL.test(typed))) return null;
  const hasControl = metaKey || (ctrlKey && !altKey);
  const pressed = latinOf(typed, event);
  if (hasControl) {
    const command = (shiftKey ? WITH_CONTROL_AND_SHIFT : WITH_CONTROL)[pressed];
    return command ? { command } : null;
  }
  // macOS has no menu key, and gives this one no meaning.
  if (shiftKey && key === "F10") return { command: "menu" };
  // AZERTY and others type digits with Shift, so the digit row goes by place unless it types one of our symbols.
  const place = SYMBOL.test(typed) ? "" : code.match(/^Digit(\d)/)?.[1];
  if (shiftKey && (place === "1" || place === "2")) return { command: place === "1" ? "fit" : "fit-selection" };
  const name = (!shiftKey && !/^[a-z\d]$/.test(typed) && place) || pressed;
  if (/^[1-9]$/.test(name)) return { colour: Number(name) - 1 };
  const command = (shiftKey && /^[a-z]$/.test(name) ? WITH_SHIFT : PLAIN)[name];
  if (command) return { command };
  const tool = shiftKey ? undefined : Object.keys(TOOLS).find((each) => TOOLS[each]?.key.toLowerCase() === name);
  return tool ? { tool } : null;
}

/** @param {string} typed @param {Key} event */
function latinOf(typed, { code = "", shiftKey, keyCode = 0 }) {
  const letter = code.match(/^Key(.)/)?.[1]?.toLowerCase();
  // Arabic has "/" on Shift+L and Dvorak has ":" on Shift+Z. Only `keyCode` tells which of them is a letter's key.
  if (letter && /^(dead|[^a-z])$/.test(typed) && !SYMBOL.test(typed) && keyCode === letter.charCodeAt(0) - 32 && shiftKey) return letter;
  const isForeign = /^(process|unidentified)$|[^ -ÿ\p{Script=Latin}\p{Sc}]/u.test(typed);
  return (isForeign && (letter ?? US[code]?.[Number(shiftKey)])) || typed;
}

/** Whether a key belongs to an input method. Safari marks the key that ends a composition only by 229. @param {KeyboardEvent} event */
export const isComposing = (event) => event.isComposing || event.keyCode === 229;

/** @param {EventTarget | null} target whether keys are letters there, or belong to what is open */
export const isTyping = (target) => target instanceof Element && target.closest("input, textarea, select, dialog, [popover]") !== null;
