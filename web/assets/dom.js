// The page's parts: finding those that are there, making those that are not.

const SVG = "http://www.w3.org/2000/svg";

/** @typedef {HTMLElementTagNameMap & Record<`${string}-${string}`, HTMLElement>} Tags built-in and custom elements */

/**
 * The first part that a selector finds.
 * @template {Element} T
 * @param {string} selector
 * @param {new () => T} kind
 * @param {ParentNode} [place]
 * @returns {T}
 * @throws {Error} when there is none of that kind: page and script do not belong together
 */
export function one(selector, kind, place = document) {
  const found = place.querySelector(selector);
  if (!(found instanceof kind)) throw new Error(`the page has no ${selector}`);
  return found;
}

/**
 * A new element: `html("td", { class: "number" }, "7")`. Attributes that are false or undefined are left out, true is empty.
 * @template {keyof Tags} K
 * @param {K} tag
 * @param {Record<string, string | number | boolean | undefined>} [attributes]
 * @param {...(Node | string)} children
 * @returns {Tags[K]}
 */
export function html(tag, attributes = {}, ...children) {
  return /** @type {Tags[K]} */ (filled(document.createElement(tag), attributes, children));
}

/**
 * A new element of a drawing.
 * @param {string} tag
 * @param {Record<string, string | number | boolean | undefined>} [attributes]
 * @param {...(Node | string)} children
 * @returns {SVGElement}
 */
export function svg(tag, attributes = {}, ...children) {
  return /** @type {SVGElement} */ (filled(document.createElementNS(SVG, tag), attributes, children));
}

/**
 * A button that runs an action. It is small unless `attributes` name another class.
 * @param {Node | string} label
 * @param {() => unknown} action
 * @param {Record<string, string | number | boolean | undefined>} [attributes]
 */
export function button(label, action, attributes = {}) {
  const element = html("button", { type: "button", class: "button button-small", ...attributes }, label);
  element.addEventListener("click", action);
  return element;
}

/** An icon that screen readers skip. @param {string} path drawn in a square of 24 units */
export const icon = (path) => svg("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d: path }));

/**
 * Sets a text, but only when it is another: screen readers say again what is written again.
 * @param {Element} element
 * @param {string} text
 */
export function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/**
 * Like `replaceChildren`, for children with controls. The focus goes to the control that takes the place of its own.
 * @param {Element} parent
 * @param {...(Node | string)} children
 */
export function refill(parent, ...children) {
  const controls = () => [...parent.querySelectorAll("input, select, textarea, button")];
  const at = controls().findIndex((control) => control === document.activeElement);
  parent.replaceChildren(...children);
  const successor = at < 0 ? null : (controls()[at] ?? controls().at(-1));
  if (successor instanceof HTMLElement) successor.focus({ preventScroll: true });
}

/**
 * Writes a text into the first element that a selector finds, if there is one.
 * @param {ParentNode} place
 * @param {string} selector
 * @param {string} text
 */
export function writeIn(place, selector, text) {
  const element = place.querySelector(selector);
  if (element !== null) write(element, text);
}

/**
 * Switches a button off or on. Unlike `disabled`, this keeps the keyboard's focus on it.
 * @param {HTMLButtonElement} button
 * @param {boolean} isDisabled
 */
export function setDisabled(button, isDisabled) {
  button.disabled = false;
  button.ariaDisabled = isDisabled ? "true" : null;
  button[isDisabled ? "addEventListener" : "removeEventListener"]("click", ignore, true);
}

/**
 * Switches a button off until its work has ended, so that it sends once. For a form's button, that covers Enter in a field.
 * @template T
 * @param {HTMLButtonElement} button
 * @param {() => Promise<T>} work
 */
export function whileDisabled(button, work) {
  setDisabled(button, true);
  return work().finally(() => setDisabled(button, false));
}

/** @param {Event} event */
function ignore(event) {
  event.preventDefault();
  event.stopImmediatePropagation();
}

/**
 * @param {Element} element
 * @param {Record<string, string | number | boolean | undefined>} attributes
 * @param {(Node | string)[]} children
 */
function filled(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value !== undefined && value !== false) element.setAttribute(name, value === true ? "" : String(value));
  }
  element.append(...children);
  return element;
}
