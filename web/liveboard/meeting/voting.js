// Dot voting. Everybody has the same number of votes, and the page shows totals only after the vote has ended.

import { button, html, write } from "/assets/dom.js";
import { confirmed } from "/assets/confirm.js";
import { clearViewBeside } from "./clear_view.js";
import { changeOfResult, pollOf, pollsOf, stateOf, sum, VOTES_MAX, votesInWords } from "./state.js";
import { captionOf, currentMark, markLink, me, numberForm, panel, randomId, render } from "./widgets.js";

/** @param {import("../page/commands.js").App} app @param {HTMLElement} bar shows that a vote is running */
export function createVoting(app, bar) {
  const { editor, editor: { board } } = app;
  const allowanceField = { label: "Votes per person", id: "vote-allowance", verb: "Start vote", value: 3, min: 1, max: VOTES_MAX };
  const starter = numberForm(allowanceField, (votes) => board.attach([], "poll", { id: randomId(), votes, open: true }));
  const hint = html("p", { class: "small soft", role: "status" });
  const list = html("ol", { id: "votes" });
  const ender = button("End vote", async () => {
    const poll = pollOf(editor.picture);
    if (!poll) return;
    const isSure = await (poll.isOpen
      ? confirmed("End the vote for everybody?", "Everybody then sees the totals. You can reopen the vote.", "End for everybody")
      : confirmed("Clear the results for everybody?", "You can bring them back under Vote.", "Clear for everybody"));
    // Somebody else may have been faster.
    const now = pollOf(editor.picture);
    if (isSure && now?.id === poll.id && now.isOpen === poll.isOpen) board.attach([], "poll", poll.isOpen ? { ...stateOf(poll, false), total: sum(now.totals) } : {});
  });
  const reopener = button("Reopen vote", () => {
    const poll = pollOf(editor.picture);
    if (poll) board.attach([], "poll", stateOf(poll, true));
  });
  const earlier = html("div", { class: "row" });
  const side = panel(app, "Vote", hint, list, html("div", { class: "row" }, ender, reopener), earlier, starter);
  side.element.classList.add("vote-panel");
  editor.addEventListener("fitted", () => side.element.offsetParent && clearViewBeside(app, side.element));
  const opener = button("", open, { id: "vote-status", hidden: true });
  bar.append(opener);
  /** What `changeOfResult` said last; null before the first update. @type {string | null} */
  let knownChange = null;
  // An undo must not change a result that everybody has seen.
  board.undoHistory.whyFinal = ({ attached }) => {
    const poll = pollOf(editor.picture);
    const isOver = attached?.poll !== undefined && !(poll?.isOpen && poll.id === attached.poll);
    return isOver ? "That vote has ended, so your votes stay as they are." : "";
  };

  /** @returns {import("./meeting.js").Badge[]} */
  function update() {
    const poll = pollOf(editor.picture);
    const mine = poll?.ballots.get(me) ?? new Map();
    const left = poll ? poll.allowance - sum(mine) : 0;
    const canVote = poll?.isOpen && editor.canEdit;
    const current = canVote ? currentMark(app) : "";
    /** @type {[string, number][]} */
    const rows = poll?.isOpen ? [...new Map([...(current ? /** @type {const} */ ([[current, 0]]) : []), ...[...mine].sort()])] : [...(poll?.totals ?? [])].sort((one, other) => other[1] - one[1]);
    const voters = `Voters: ${[...(poll?.ballots.values() ?? [])].filter(({ size }) => size).length}.`;
    const change = poll ? changeOfResult(poll) : "";
    if (change && knownChange !== null && change !== knownChange) editor.say(change);
    knownChange = change;
    starter.hidden = poll?.isOpen || !editor.canEdit;
    ender.hidden = !poll || !editor.canEdit;
    reopener.hidden = !poll || starter.hidden;
    opener.hidden = !poll;
    const others = (starter.hidden ? [] : pollsOf(editor.picture)).flatMap((each, at) => {
      return each.id !== poll?.id && each.totals.size ? { label: `Bring back round ${at + 1} (${votesInWords(sum(each.totals))})`, state: stateOf(each) } : [];
    });
    earlier.hidden = !others.length;
    render(earlier, others, () => others.map(({ label, state }) => button(label, () => board.attach([], "poll", state))));
    write(ender, poll?.isOpen ? "End vote" : "Clear results");
    write(opener, canVote ? `Vote: ${left} left` : poll?.isOpen ? "Vote running" : "Vote results");
    write(hint, !poll ? "Everybody votes on objects. The totals appear when the vote ends." : canVote ? `Select an object, then add a vote. You have ${left} left. ${voters}` : `${voters} ${change}`.trim());
    render(list, [poll?.id, canVote, rows, rows.map(([key]) => captionOf(app, key))], () => rows.map(([key, count]) => {
      const step = (/** @type {number} */ by, /** @type {boolean} */ isPossible) => {
        const vote = () => isPossible && board.attach(editor.idsOf([key]), "vote", { poll: poll?.id, person: me, count: count + by }, { poll: poll?.id });
        return canVote ? button(by > 0 ? "+" : "−", vote, { "aria-label": by > 0 ? "Add a vote" : "Remove a vote", "aria-disabled": String(!isPossible) }) : "";
      };
      return html("li", {}, markLink(app, key), step(-1, count > 0), html("b", {}, String(count)), step(1, left > 0));
    }));
    return rows.flatMap(([key, count]) => (count ? { key, kind: /** @type {const} */ ("vote"), count } : []));
  }

  function open() {
    if (editor.canEdit) editor.choose("select");
    const wasOpen = !side.element.hidden;
    side.open();
    if (!wasOpen) clearViewBeside(app, side.element);
  }

  return { open, update };
}
