// The stories about identity. Somebody takes objects away, somebody brings them back, and then they undo and redo.
// After each command, every connected screen must show what `meaning.js` says.

import assert from "node:assert/strict";
import { revisionsOf, withArchived } from "../../../../web/liveboard/client/archive.js";
import { History } from "../../../../web/liveboard/client/history.js";
import { keyOf } from "../../../../web/liveboard/core/operations.js";
import { arrange } from "../../../../web/liveboard/editor/arrange.js";
import { wordsAboutCopy } from "../../../../web/liveboard/editor/cutting.js";
import { restoreRevision } from "../../../../web/liveboard/editor/restore_revision.js";
import { textEdits } from "../../../../web/liveboard/editor/text_diff.js";
import { groupOf } from "../../../../web/liveboard/geometry/groups.js";
import { devices, until } from "./browser.js";
import { COMMANDS, cutAndPaste, Dice } from "./commands.js";
import { lineOf, Meaning } from "./meaning.js";
import { Tab } from "./tab.js";

const ROOMS = "/api/liveboard/rooms";
const NAMES = ["Ann", "Bob", "Cem"];
const VIEWER = "Viewer";
const EPISODES = 3;
const STROKE_POINTS = 6;
const STYLE = { size: 16, opacity: 100 };

export class Episodes {
  steps = [];
  #meaning = new Meaning();
  /** By name. @type {Map<string, Tab>} */
  #tabs = new Map();
  /** The id that each object was made with, by tag. */
  #ids = new Map();
  #made = 0;
  #room;
  #dice;
  #compact;
  #counts;

  constructor(seed, compact, counts) {
    this.#dice = new Dice(seed);
    this.#compact = compact;
    this.#counts = counts;
  }

  async play() {
    const options = { method: "POST", body: "{}", headers: { "content-type": "application/json" } };
    this.#room = await (await fetch(ROOMS, options)).json();
    try {
      for (const name of NAMES) await this.#open(name);
      for (let episode = 0; episode < EPISODES; episode += 1) await this.#episode();
      await this.#open("Newcomer");
      await this.#check("a newcomer comes");
    } finally {
      for (const tab of this.#tabs.values()) await tab.close();
      await fetch(`${ROOMS}/${this.#room.room}`, {
        method: "DELETE",
        headers: { "x-liveboard-key": this.#room.owner_key },
      });
      for (const { name } of this.#tabs.values()) devices.delete(name);
    }
  }

  async #episode() {
    const dice = this.#dice;
    await this.#furnish();
    const remover = dice.pick(NAMES);
    const way = dice.pick(["delete", "delete", "clear", "undo the creation", "rub", "rub out", "rewrite", "cut"]);
    if (way === "cut") return this.#cutAndPaste(remover);
    if (way === "undo the creation") await this.#add(remover, "note");
    const whole = { rev: this.#tabs.get(remover).board.replica.rev, moment: this.#meaning.moment };
    if (way !== "undo the creation" && dice.below(2)) await this.#add(dice.pick(NAMES), "note");
    await this.#discuss();
    const before = this.#meaning.moment;
    await this.#takeAway(remover, way);
    const after = this.#meaning.moment;
    if (way === "delete" && whole.moment.length > after.length) await this.#restoreOffline(remover, whole);
    if (dice.below(3) === 0) await this.#week();
    // A new viewer gets nothing of what is deleted now.
    if (dice.below(2)) await this.#open(VIEWER);

    const comeback = dice.pick(["restore", "restore", "restore at once", "restore while away", "undo in a new tab"]);
    if (comeback === "restore at once") return this.#restore(NAMES, whole);
    if (comeback === "restore while away") return this.#restoreWhileAway(remover, whole);
    // A Redo is the way back from an undone creation.
    const back = way === "undo the creation" ? "redo" : "undo";
    const again = back === "undo" ? "redo" : "undo";
    if (comeback === "undo in a new tab") {
      await this.#open(remover, { keepsSteps: true });
      return this.#turn(remover, back, before);
    }
    const restorer = dice.pick(NAMES);
    if (dice.below(8) === 0) return this.#loseAnswer(restorer, whole);
    await this.#restore([restorer], whole, { mayFreeze: true });
    // A Restore that changes nothing is no step.
    if (JSON.stringify(whole.moment) === JSON.stringify(after)) return;
    const isSimple = ["delete", "clear", "undo the creation"].includes(way) && before.length === whole.moment.length;
    if (isSimple && restorer !== remover && dice.below(2)) return this.#deleteAgain(remover, back, whole, after);
    if (restorer === remover || dice.below(2)) {
      await this.#turn(restorer, "undo", after);
      if (dice.below(2)) return this.#turn(restorer, "redo", whole.moment);
      if (restorer === remover && back === "redo") return;
    } else if (!isSimple) return;
    await this.#turn(remover, back, before);
    if (dice.below(4) === 0) return;
    const loosened = after.filter(({ tag, pointsAt }) => !pointsAt && this.#meaning.find(tag)?.pointsAt);
    const ends = () => loosened.map(({ tag }) => this.#endOf(remover, tag));
    const endsBefore = ends();
    await this.#turn(remover, again, after);
    assert.deepEqual(ends(), endsBefore, "an arrow's end has jumped");
    this.#count("untied again", loosened.length);
    if (dice.below(2)) await this.#turn(remover, back, before);
  }

  #endOf(name, tag) {
    const { x1, y1 } = this.#tabs.get(name).editor.stage.scene.get(keyOf(this.#ids.get(tag))).operation;
    return { x1, y1 };
  }

  /** Somebody else removes what a Restore has brought back. That stands, whatever the first remover presses. */
  async #deleteAgain(remover, back, whole, after) {
    const dice = this.#dice;
    const [second, third] = NAMES.filter((name) => name !== remover).sort(() => dice.below(2) - 0.5);
    const tab = this.#tabs.get(second);
    const restored = whole.moment.map(({ tag }) => tag).filter((tag) => !after.some((thing) => thing.tag === tag));
    const isClearing = dice.below(3) === 0;
    const tags = isClearing ? whole.moment.map(({ tag }) => tag) : [dice.pick(restored)];
    if (isClearing) COMMANDS.clear(tab);
    else tab.editor.erase(tags.map((tag) => keyOf(this.#ids.get(tag))));
    this.#meaning.remove(tags);
    await this.#check(`${second} removes ${tags.join(" and ")} again`);
    const removed = this.#meaning.moment;
    if (dice.below(3) === 0) {
      await this.#restore([third], whole);
      await this.#turn(third, "undo", removed);
    }
    if (dice.below(4) === 0) await this.#week();
    await this.#turn(remover, back, removed);
    this.#count("deleted again");
    await this.#turn(second, "undo", whole.moment);
  }

  /** The server saves its half of a Restore, and its answer is lost. The second attempt completes it. */
  async #loseAnswer(name, whole) {
    const tab = this.#tabs.get(name);
    let isLost = false;
    onRevival(tab, () => {
      isLost = true;
      throw new TypeError("offline");
    });
    const history = new History(await withArchived(tab.board, await revisionsOf(tab.board)));
    await restoreRevision(tab.editor, history, whole.rev, "A part is gone.");
    onRevival(tab, () => {});
    if (isLost) assert.match(tab.said.at(-1), /^The Restore is not complete/);
    this.#count("lost answer", Number(isLost));
    await this.#settle();
    await this.#restore([name], whole);
  }

  /** Runs a command. If it asks the server for a revival, the owner freezes the board before the answer comes. */
  async #withFreeze(name, command) {
    const freeze = async (frozen) => {
      const headers = { "x-liveboard-key": this.#room.owner_key, "content-type": "application/json" };
      await fetch(`${ROOMS}/${this.#room.room}/rules`, { method: "PATCH", headers, body: JSON.stringify({ frozen }) });
      for (const each of this.#online.filter(({ board }) => board.role !== 0))
        await until(each, () => each.board.isFrozen === frozen, "the new rules");
    };
    onRevival(this.#tabs.get(name), () => freeze(true));
    await command();
    const tab = this.#tabs.get(name);
    onRevival(tab, () => {});
    if (!tab.board.isFrozen) return;
    assert.match(tab.said.at(-1), /frozen meanwhile/);
    this.#count("frozen meanwhile");
    await freeze(false);
  }

  async #furnish() {
    const dice = this.#dice;
    for (const kind of ["note", "note", "stroke", "arrow"]) await this.#add(dice.pick(NAMES), kind);
    const { editor } = this.#tabs.get(dice.pick(NAMES));
    const tags = this.#meaning.things.slice(-4, -2).map(({ tag }) => tag);
    if (dice.below(2)) {
      editor.select(tags.map((tag) => keyOf(this.#ids.get(tag))));
      arrange(editor, "group");
      this.#meaning.group(tags);
    } else {
      editor.select([keyOf(this.#ids.get(tags[1]))]);
      arrange(editor, "back");
      this.#meaning.toBack(tags[1]);
    }
    await this.#check("somebody arranges");
  }

  async #add(name, kind) {
    this.#made += 1;
    const color = this.#made;
    const tag = `${kind} ${color}`;
    const x = 3000 * color;
    const { board } = this.#tabs.get(name);
    const id = { site: board.replica.identity.site, seq: board.replica.seq + 1 };
    const target = kind === "arrow" ? this.#pick("note") : null;
    const points = Array.from({ length: 2 * STROKE_POINTS }, (_, at) => x + 40 * at);
    const bodies = {
      note: [
        { kind: "text", form: "note", ...STYLE, color, fill: 0, x, y: 0, width: 1600, text: tag },
        { kind: "attach", targets: [id], key: "author", value: name },
      ],
      stroke: [{ kind: "stroke", tool: "pen", ...STYLE, color, points, pressures: null }],
      arrow: [
        { kind: "shape", form: "arrow", ...STYLE, color, fill: 0, x0: x, y0: 9000, x1: x, y1: 5000 },
        { kind: "bind", targets: [id], ends: 2, anchor: { ...this.#ids.get(target), x: 500, y: 500 } },
      ],
    };
    board.doAll(bodies[kind]);
    this.#ids.set(tag, id);
    this.#meaning.add(tag, kind, name, target);
    if (board.replica.isSynced) await this.#check(`${name} adds ${tag}`);
    return tag;
  }

  #pick(kind) {
    return this.#dice.pick(this.#meaning.things.filter((thing) => thing.kind === kind)).tag;
  }

  /** Outside the undo history, whose latest step an episode expects to be its own. */
  async #discuss() {
    for (const { tag } of this.#meaning.things.slice(-5).filter(() => this.#dice.below(2))) {
      const person = this.#dice.pick(NAMES);
      const { board } = this.#tabs.get(person);
      const text = `remark ${this.steps.length}`;
      board.undoHistory.without(() => {
        board.attach([this.#ids.get(tag)], "comment", { id: text, person, text });
        board.attach([this.#ids.get(tag)], "vote", { poll: "p", person, count: 1 });
      });
      this.#meaning.comment(tag, text);
      this.#meaning.vote(tag, person);
      await this.#check(`${person} comments on ${tag}`);
    }
  }

  async #takeAway(name, way) {
    const tab = this.#tabs.get(name);
    const meaning = this.#meaning;
    if (way === "delete") {
      const several = [meaning.things.at(-1).tag, this.#pick("note"), this.#dice.pick(meaning.things).tag];
      const { pointsAt } = meaning.things.at(-1);
      const tags = pointsAt && this.#dice.below(3) ? [pointsAt] : several;
      tab.editor.erase(tags.map((tag) => keyOf(this.#ids.get(tag))));
      meaning.remove(tags);
    } else if (way === "clear") {
      COMMANDS.clear(tab);
      meaning.remove(meaning.things.map(({ tag }) => tag));
    } else if (way === "undo the creation") {
      await COMMANDS.undo(tab);
      meaning.remove([meaning.things.at(-1).tag]);
    } else if (way === "rewrite") {
      const tag = this.#pick("note");
      const id = this.#ids.get(tag);
      tab.board.doAll(textEdits(id, tab.board.replica.picture.letters(keyOf(id)), "?"));
      meaning.find(tag).words = "?";
    } else {
      const tag = this.#pick("stroke");
      const ranges = [[0, way === "rub" ? 2 : STROKE_POINTS]];
      tab.board.do({ kind: "erase", targets: [{ ...this.#ids.get(tag), ranges }] });
      if (way === "rub") meaning.find(tag).isWhole = false;
      else meaning.remove([tag]);
    }
    await this.#check(`${name}: ${way}`);
    this.#count(way);
  }

  async #restore(names, { rev, moment }, { mayFreeze = false } = {}) {
    const tabs = names.map((name) => this.#tabs.get(name));
    const histories = [];
    for (const { board } of tabs) histories.push(new History(await withArchived(board, await revisionsOf(board))));
    const restore = () =>
      Promise.all(tabs.map(({ editor }, at) => restoreRevision(editor, histories[at], rev, "A part is gone.")));
    await (mayFreeze && this.#dice.below(3) === 0 ? this.#withFreeze(names[0], restore) : restore());
    this.#meaning.returnTo(moment);
    this.#count(`restored by ${names.length}`);
    await this.#check(`${names.join(" and ")} restore`);
  }

  /** Without the server, somebody else's deletion stays, and the page says so. */
  async #restoreOffline(remover, { rev }) {
    const tab = this.#tabs.get(NAMES.find((name) => name !== remover));
    const history = new History(await withArchived(tab.board, await revisionsOf(tab.board)));
    tab.board.link.setFault("cut", true);
    await restoreRevision(tab.editor, history, rev, "A part is gone.");
    assert.match(tab.said.at(-1), /^Nothing was restored.*needs the server/);
    tab.board.link.setFault("cut", false);
    await this.#check("an offline Restore");
  }

  /** The remover has unsaved work when somebody else takes the removal back. */
  async #restoreWhileAway(remover, whole) {
    const { board, editor } = this.#tabs.get(remover);
    const left = whole.moment.filter(({ tag, kind }) => kind === "note" && this.#meaning.find(tag)?.words === tag);
    const isPointedAt = (tag) => (thing) => thing.pointsAt === tag && !this.#meaning.find(thing.tag);
    const free = left.filter(({ tag }) => !whole.moment.some(isPointedAt(tag)));
    if (free.length && this.#dice.below(2)) return this.#cutWhileAway(remover, whole, this.#dice.pick(free).tag);
    board.link.setFault("cut", true);
    await this.#restore([NAMES.find((name) => name !== remover)], whole);
    const tag = await this.#add(remover, "note");
    board.undoHistory.without(() =>
      board.attach([this.#ids.get(tag)], "comment", { id: "away", person: remover, text: "from the train" }),
    );
    this.#meaning.comment(tag, "from the train");
    editor.select([keyOf(this.#ids.get(tag))]);
    board.link.setFault("cut", false);
    await this.#settle();
    // Unsaved work may get another id.
    this.#ids.set(tag, idOf(this.#tabs.get(remover).marks.find((shown) => tagOf(shown) === tag)));
    assert.deepEqual([...editor.selected], [keyOf(this.#ids.get(tag))], "the selection is lost");
    this.#count("restored while the remover was away");
    await this.#check(`${remover} comes back`, { ignoresLayers: true });
    await this.#turn(remover, "undo", whole.moment);
  }

  /** The remover cuts an old note and a new one offline. The paste moves both, although the cut has other names by then. */
  async #cutWhileAway(remover, whole, oldTag) {
    const tab = this.#tabs.get(remover);
    tab.board.link.setFault("cut", true);
    await this.#restore([NAMES.find((name) => name !== remover)], whole);
    const newTag = await this.#add(remover, "note");
    tab.editor.select([oldTag, newTag].map((tag) => keyOf(this.#ids.get(tag))));
    await cutAndPaste(tab, this.#dice.point(), async () => {
      tab.board.link.setFault("cut", false);
      await this.#settle();
      if (this.#dice.below(2)) await this.#open(remover);
      return this.#tabs.get(remover);
    });
    this.#ids.set(newTag, idOf(this.#tabs.get(remover).marks.find((shown) => tagOf(shown) === newTag)));
    this.#count("cut while away");
    await this.#check(`${remover} comes back and pastes`, { ignoresLayers: true });
    this.#tabs.get(remover).editor.erase([keyOf(this.#ids.get(newTag))]);
    this.#meaning.remove([newTag]);
    await this.#check(`${remover} deletes ${newTag}`);
  }

  async #cutAndPaste(name) {
    await this.#discuss();
    const tab = this.#tabs.get(name);
    const tag = this.#pick("note");
    const whole = this.#meaning.moment;
    tab.editor.select([keyOf(this.#ids.get(tag))]);
    const at = this.#dice.point();
    const between = async () => {
      this.#meaning.remove([tag]);
      await this.#check(`${name} cuts ${tag}`);
      if (this.#dice.below(3) === 0) await this.#open(name);
      return this.#tabs.get(name);
    };
    let text = "";
    await this.#withFreeze(name, async () => {
      text = await cutAndPaste(tab, at, between);
    });
    const secondPaste = wordsAboutCopy(this.#tabs.get(name).editor, text);
    assert.match(secondPaste, /^This is a copy, because/);
    assert.equal(
      secondPaste.includes("arrows"),
      whole.some(({ pointsAt }) => pointsAt === tag),
    );
    const cut = this.#meaning.moment;
    this.#meaning.returnTo(whole);
    this.#count("cut");
    await this.#check(`${name} pastes`);
    const { x0, x1 } = this.#tabs.get(name).editor.stage.scene.boxOf(keyOf(this.#ids.get(tag)));
    assert.ok(x0 < at.x && at.x < x1, "the paste has not moved the object to the pointer");
    await this.#turn(name, "undo", cut);
    await this.#turn(name, "redo", whole);
  }

  async #turn(name, command, moment) {
    await COMMANDS[command](this.#tabs.get(name));
    this.#meaning.returnTo(moment);
    await this.#check(`${name}: ${command}`);
  }

  async #week() {
    const { pruned } = await this.#compact(this.#room.room, true);
    this.#count("pruned operations", pruned);
    for (const tab of this.#tabs.values()) if (this.#dice.below(2)) await tab.report();
    await this.#check("a week");
  }

  /** Replaces the person's tab by one with a new site. */
  async #open(name, { keepsSteps = false } = {}) {
    const past = await this.#tabs.get(name)?.close();
    const key = name === VIEWER ? this.#room.view_key : this.#room.edit_key;
    const tab = new Tab(this.#room.room, name, key, this.#dice.below(2 ** 30));
    if (keepsSteps) tab.board.undoHistory.continueAs(JSON.parse(past).steps);
    this.#tabs.set(name, tab);
    await tab.open();
    await this.#settle();
  }

  get #online() {
    return [...this.#tabs.values()].filter(({ board }) => !board.link.faults.cut);
  }

  async #settle() {
    const isBehind = ({ board: { replica } }, rev) => replica.rev < rev || !replica.isSynced || replica.unsaved.length;
    let rev = 0;
    do {
      for (const tab of this.#online) await tab.saved(rev);
      rev = Math.max(...this.#online.map(({ board }) => board.replica.rev));
    } while (this.#online.some((tab) => isBehind(tab, rev)));
  }

  async #check(step, { ignoresLayers = false } = {}) {
    this.steps.push(step);
    await this.#settle();
    const ordered = (lines) => (ignoresLayers ? lines.toSorted() : lines);
    for (const tab of this.#online) {
      const found = ordered(this.#linesOf(tab));
      const meant = ordered(this.#meaning.lines);
      const only = (sign, one, other) =>
        one.filter((line) => !other.includes(line)).map((line) => `\n  ${sign} ${line}`);
      const difference = [...only("meant", meant, found), ...only("found", found, meant)].join("");
      assert.ok(found.join() === meant.join(), `${tab.name} shows other objects, or in another order${difference}`);
      for (const shown of tab.marks) {
        assert.ok(keyOf(shown.operation) === keyOf(this.#ids.get(tagOf(shown))), `${tagOf(shown)} is a copy`);
      }
      assert.deepEqual(tab.refusals, []);
    }
  }

  #linesOf({ marks, board }) {
    return marks.map((shown) => {
      const { operation, features, removed } = shown;
      const said = (key) => (features?.said ?? []).filter((each) => each.key === key).map(({ value }) => value);
      const anchor = features?.end && board.replica.picture.get(keyOf(features.end));
      const looseEnd = features?.end ? "a deleted object" : null;
      const maker = NAMES.find((name) => this.#tabs.get(name).board.isMine(operation.site));
      return lineOf({
        tag: tagOf(shown),
        // A note also shows its author's name.
        author: operation.kind === "text" && said("author").at(-1) !== maker ? "somebody else" : maker,
        words: operation.text ?? "",
        mates: marks.filter((other) => groupOf(other) && groupOf(other) === groupOf(shown)).map(tagOf),
        pointsAt: anchor ? tagOf(anchor) : looseEnd,
        isWhole: removed.length === 0 && (operation.kind !== "stroke" || operation.points.length === 2 * STROKE_POINTS),
        comments: said("comment").map((value) => JSON.parse(value).text),
        voters: [...new Set(said("vote").map((value) => JSON.parse(value).person))],
      });
    });
  }

  #count(what, more = 1) {
    this.#counts[what] = (this.#counts[what] ?? 0) + more;
  }
}

/** `action` runs after the server has saved a revival for this person, and before the page gets the answer. */
function onRevival({ device }, action) {
  device.beforeAnswer = (path) => path.includes("/revivals/") && action();
}

const tagOf = ({ operation, color }) => `${operation.form ?? operation.kind} ${color}`;
const idOf = ({ operation: { site, seq } }) => ({ site, seq });
