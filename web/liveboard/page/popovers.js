// Stands in for popovers in a browser that has none, such as Safari 16. It covers what the board uses.
// `styles/tools.css` hides each popover that lacks `data-open`.

/** The element that had the focus when a popover opened. @type {WeakMap<Element, Element | null>} */
const openers = new WeakMap();

/** @param {HTMLElement} popover */
function show(popover) {
  if (popover.hasAttribute("data-open")) return;
  hideAutomatic();
  popover.dispatchEvent(new Event("beforetoggle"));
  openers.set(popover, document.activeElement);
  setOpen(popover, true);
  /** @type {HTMLElement | null} */ (popover.querySelector("[autofocus]"))?.focus();
}

/** @param {Element} popover */
function hide(popover) {
  if (!popover.hasAttribute("data-open")) return;
  const hadFocus = popover.contains(document.activeElement);
  setOpen(popover, false);
  const opener = openers.get(popover);
  if (hadFocus && opener instanceof HTMLElement) opener.focus({ preventScroll: true });
}

/** @param {Element} popover @param {boolean} isOpen */
function setOpen(popover, isOpen) {
  popover.toggleAttribute("data-open", isOpen);
  for (const button of document.querySelectorAll(`[popovertarget="${popover.id}"]`)) {
    button.setAttribute("aria-expanded", String(isOpen));
  }
}

/** Hides the popovers that close by themselves. @param {Element | null} [kept] */
function hideAutomatic(kept) {
  for (const popover of document.querySelectorAll("[popover][data-open]:not([popover=manual])")) {
    if (popover !== kept) hide(popover);
  }
}

/** @param {Event} event @returns {HTMLElement | null} The popover whose button the event is on. */
function popoverOfButton(event) {
  const button = /** @type {Element} */ (event.target).closest("[popovertarget]");
  return document.getElementById(button?.getAttribute("popovertarget") ?? "");
}

/** @param {Event} event */
function toggle(event) {
  const popover = popoverOfButton(event);
  if (!popover) return;
  if (popover.hasAttribute("data-open")) hide(popover);
  else show(popover);
}

/** @param {Event} event */
function hideOthers(event) {
  const pressed = /** @type {Element} */ (event.target).closest("[popover]");
  hideAutomatic(pressed ?? popoverOfButton(event));
}

HTMLElement.prototype.showPopover = function () {
  show(this);
};
HTMLElement.prototype.hidePopover = function () {
  hide(this);
};
addEventListener("click", toggle);
addEventListener("pointerdown", hideOthers, { capture: true });
// A browser closes a popover after the page's listeners have seen the key.
addEventListener("keyup", (event) => {
  if (event.key === "Escape") hideAutomatic();
});
