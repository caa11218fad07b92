// Tells people that somebody's Restore has taken back their work, also if they were away at the time.

import { button, html, write } from "/assets/dom.js";
import { attachmentsOf } from "../client/attachment_index.js";
import { fieldsOf, natural } from "../client/attachments.js";
import { keyOf } from "../core/operations.js";
import { RESTORED } from "../editor/later_work.js";
import { recall, remember } from "./address.js";
import { byId, panel } from "./elements.js";

/** The browser remembers so many notices per board as read. */
const READ_MAX = 50;

/** Shows a notice until the person closes it, or the Restore is undone. @param {import("./commands.js").App} app */
export function watchRestores(app) {
  const { board } = app.editor;
  const item = `liveboard-restores-${app.place.room}`;
  const words = html("p", {});
  // The buttons go below the sentence.
  words.style.flexBasis = "100%";
  const notice = html("div", { id: "restored", class: "board-trouble", role: "alert", hidden: true });
  notice.append(words, button("Show my version", showVersion), button("Close", close));
  byId("trouble").before(notice);
  /** The keys of the Restores that this person has read of. */
  let read = recall(item).split(" ");
  /** Those in the notice. @type {{key: string, name: string, revBefore: number}[]} */
  let unread = [];

  function update() {
    const { picture } = board.replica;
    const counting = attachmentsOf(picture, RESTORED).filter((each) => !picture.isHidden(keyOf(each)));
    const mine = counting.flatMap((attachment) => {
      const { name, revBefore, sites } = fieldsOf(attachment.value);
      const isMine = Array.isArray(sites) && sites.some((site) => typeof site === "string" && board.isMine(site));
      if (!isMine || board.isMine(attachment.site)) return [];
      return { key: keyOf(attachment), name: String(name).slice(0, 24), revBefore: natural(revBefore) };
    });
    unread = mine.slice(-READ_MAX).filter(({ key }) => !read.includes(key));
    const last = unread.at(-1);
    notice.hidden = !last || board.role === 0;
    if (!last) return;
    const what = `${last.name} restored an earlier version of this board, and that took back some of your work.`;
    write(words, `${what} History still has it, at revision ${last.revBefore}.`);
  }

  function close() {
    read = [...read, ...unread.map(({ key }) => key)].slice(-READ_MAX);
    remember(item, read.join(" "));
    update();
    byId("above").focus();
  }

  async function showVersion() {
    const rev = unread.at(-1)?.revBefore;
    const { showHistory } = await panel(import("../panels/history.js"));
    await showHistory(app, rev);
  }

  board.addEventListener("change", update);
  update();
}
