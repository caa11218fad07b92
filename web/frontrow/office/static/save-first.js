// A button acts on stored values. So if another form of the page has unsaved changes, the page offers to save them first.

import { html, one } from "/assets/dom.js";
import { reach } from "/assets/fetch.js";
import { labelOf } from "/assets/form-fields.js";
import { session } from "/assets/storage.js";
import { editsAmong } from "./shown.js";

/** @typedef {import("/assets/drafts.js").Drafts} Drafts */

/** Holds the text of a button that did not act, for the next page. */
const SKIPPED = "frontrow:skipped";

export class SaveFirst {
  #dialog;
  #drafts;
  #isPassing = false;

  /** @param {HTMLDialogElement} dialog @param {Drafts} drafts */
  constructor(dialog, drafts) {
    this.#dialog = dialog;
    this.#drafts = drafts;
    addEventListener("submit", (event) => this.#check(event), { capture: true });
  }

  /** Says so if the previous page's button did not act. */
  arrive() {
    const skipped = session.getItem(SKIPPED);
    if (skipped === null) return;
    session.removeItem(SKIPPED);
    const text = (this.#dialog.dataset.skipped ?? "").replace("{button}", () => skipped);
    one("main > .page", HTMLElement).prepend(html("p", { class: "notice notice-fault", role: "alert" }, text));
  }

  /** @param {SubmitEvent} event */
  #check(event) {
    const pressed = /** @type {HTMLFormElement} */ (event.target);
    if (this.#isPassing || this.#dialog.contains(pressed)) return;
    const unsaved = [...document.forms].filter((form) => form !== pressed && this.#editsOf(form).length > 0);
    if (unsaved.length === 0) return;
    event.preventDefault();
    event.stopImmediatePropagation();
    void this.#ask(unsaved, pressed, event.submitter);
  }

  /** @param {HTMLFormElement} form */
  #editsOf(form) {
    return editsAmong(form, this.#drafts.typedIn(form));
  }

  /** @param {HTMLFormElement[]} unsaved @param {HTMLFormElement} pressed @param {HTMLElement | null} submitter */
  async #ask(unsaved, pressed, submitter) {
    const dialog = this.#dialog;
    const fields = unsaved.flatMap((form) => this.#editsOf(form));
    const name = submitter?.textContent?.trim() ?? "";
    const question = one("[data-question]", HTMLElement, dialog);
    question.textContent = (question.dataset.question ?? "").replace("{button}", () => name);
    one("ul", HTMLElement, dialog).replaceChildren(...fields.map((field) => html("li", {}, labelOf(field))));
    dialog.returnValue = "";
    dialog.showModal();
    await new Promise((resolve) => dialog.addEventListener("close", resolve, { once: true }));
    if (dialog.returnValue === "") return fields[0]?.focus();
    if (dialog.returnValue === "save" && !(await this.#saveAll(unsaved, name))) return;
    for (const form of unsaved) this.#drafts.close(form);
    this.#send(pressed, submitter);
  }

  /**
   * @param {HTMLFormElement[]} forms
   * @param {string} waiting the text of the button that waits
   * @returns {Promise<boolean>} whether all are saved
   */
  async #saveAll(forms, waiting) {
    if (!forms.every((form) => form.reportValidity())) return false;
    for (const form of forms) {
      document.body.inert = true;
      const isSaved = await save(form);
      document.body.inert = false;
      if (!isSaved) {
        // The host's own page says what is wrong. The form has its id, so it cannot act twice.
        session.setItem(SKIPPED, waiting);
        this.#send(form, saveButtonOf(form));
        return false;
      }
      this.#drafts.close(form);
    }
    return true;
  }

  /** @param {HTMLFormElement} form @param {HTMLElement | null} submitter */
  #send(form, submitter) {
    this.#isPassing = true;
    form.requestSubmit(submitter);
    this.#isPassing = false;
  }
}

/** The button that Enter presses. @param {HTMLFormElement} form */
function saveButtonOf(form) {
  const buttons = [...form.elements].filter((each) => each instanceof HTMLButtonElement);
  return buttons.find((each) => each.type === "submit") ?? null;
}

/** Sends a form as its button would. The office answers success with a redirect. @param {HTMLFormElement} form */
async function save(form) {
  const fields = new FormData(form);
  const button = saveButtonOf(form);
  if (button?.name) fields.append(button.name, button.value);
  const url = form.getAttribute("action") ?? location.href;
  const answer = await reach(url, { method: "POST", body: fields, redirect: "manual" }).catch(() => null);
  return answer?.type === "opaqueredirect";
}
