// Connects comments, votes, the timer and the board's name to the page. Loaded when a board first uses one of them.

import { button, html } from "/assets/dom.js";
import { attachmentsOf } from "../client/attachment_index.js";
import { keyOf } from "../core/operations.js";
import { byId, showTitle } from "../page/elements.js";
import { recordVisit } from "../page/visit.js";
import { createComments } from "./comments.js";
import { createTimer } from "./timer.js";
import { createVoting } from "./voting.js";
import { currentMark, render, stylesLoaded } from "./widgets.js";

/** A count at the corner of a mark. @typedef {{key: string, kind: "comment" | "vote", count: number}} Badge */
/** @typedef {Record<"comments" | "voting" | "timer", {open: () => void}>} Meeting */

const KEYS = ["comment", "resolved", "poll", "vote", "timer", "renamed"];

/** @param {import("../page/commands.js").App} app @returns {Promise<Meeting>} */
export async function startMeeting(app) {
  await stylesLoaded;
  const { editor, editor: { board, stage, view }, frame } = app;
  const [layer, bar] = [html("div", { class: "badges" }), html("div", { class: "meeting-bar" })];
  byId("above").after(layer);
  frame.append(bar);
  // Notices go below the bar, which has one row, two rows or none.
  new ResizeObserver(() => frame.style.setProperty("--meeting-bar-height", `${bar.offsetHeight}px`)).observe(bar);
  const [timer, voting, comments] = [await createTimer(app, bar), createVoting(app, bar), createComments(app)];
  /** @type {Badge[]} */
  let badges = [];
  let [request, renames] = [0, 0];
  /** The marks that the panels may name. @type {Set<string>} */
  let mentioned = new Set();

  function placeBadges() {
    layer.querySelectorAll("button").forEach((element, at) => {
      const box = stage.scene.boxOf(badges[at]?.key ?? "");
      const [left, top] = box ? view.toCanvas(badges[at]?.kind === "vote" ? box.x0 : box.x1, box.y0) : [-1, -1];
      element.hidden = left < 0 || top < 0 || left > view.width || top > view.height;
      element.style.translate = `${left}px ${top}px`;
    });
  }

  function update() {
    request = 0;
    timer.update();
    badges = [...comments.update(), ...voting.update()];
    render(layer, badges, () => badges.map(({ key, kind, count }) => {
      const title = `${count} ${kind}${count === 1 ? "" : "s"}`;
      return button(String(count), () => {
        (kind === "vote" ? voting : comments).open();
        editor.point(key);
      }, { class: `badge-${kind}`, title, "aria-label": title });
    }));
    placeBadges();
    mentioned = new Set([currentMark(app), ...["comment", "vote"].flatMap((key) => attachmentsOf(board.replica.picture, key).flatMap(({ targets }) => targets.map(keyOf)))]);
    const count = attachmentsOf(board.replica.picture, "renamed").length;
    // If this fails, the next connection brings the name.
    if (count !== renames) fetchTitle(app).catch(() => {});
    renames = count;
  }

  const updateSoon = () => (request ||= requestAnimationFrame(update));
  // Most changes concern no comment and no vote, and cost nothing here.
  let counts = "";
  board.addEventListener("change", () => {
    const { picture } = board.replica;
    // An undo of an attachment to the board changes no mark.
    const undone = ["poll", "timer"].flatMap((key) => attachmentsOf(picture, key)).map((each) => picture.isHidden(keyOf(each)));
    const now = [editor.canEdit, undone, ...KEYS.map((key) => attachmentsOf(picture, key).length)].join();
    if (now !== counts) updateSoon();
    counts = now;
  });
  board.addEventListener("picture", (event) => {
    if ([.../** @type {CustomEvent} */ (event).detail].some((key) => mentioned.has(key))) updateSoon();
  });
  for (const name of ["selection", "revision"]) editor.addEventListener(name, updateSoon);
  editor.addEventListener("looked", placeBadges);
  new MutationObserver(updateSoon).observe(frame, { attributeFilter: ["data-travel", "data-present"] });
  update();
  return { comments, voting, timer };
}

/** @param {import("../page/commands.js").App} app */
async function fetchTitle({ editor: { board } }) {
  board.title = (await recordVisit(board)).title;
  showTitle(board.title);
}
