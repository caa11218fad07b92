// One seed: the same people do the same on a plain board and on a compacted one.
//
// - Before each command and at the end, a tab shows the same on both boards.
// - Only marks that were deleted at a Delete history may be missing. Whoever brought one back is told. A page that
//   showed it offers it back, and so does one that typed in it. The story ends there.
// - An offline undo may wait for the server, if the page says so.
// - After "Saved", a newcomer sees what the tab shows, and gets each picture's file. No page says "Not saved".

import assert from "node:assert/strict";
import { keyOf } from "../../../../web/liveboard/core/operations.js";
import { devices, tick } from "./browser.js";
import { COMMANDS, Dice } from "./commands.js";
import { Tab } from "./tab.js";

const ROOMS = "/api/liveboard/rooms";
/** Most stories are short, which finds more faults per second. */
const [STEPS, LONG_STEPS] = [10, 50];
const OFTEN = ["note", "type", "type", "delete", "delete", "undo", "undo", "undo", "redo", "duplicate"];
const FIRST_LETTER = 0x4e00;
const [PLAIN, COMPACTED] = [0, 1];

export class Story {
  steps = [];
  /** The open tabs, and all that there were. Each is a pair, with one tab per board. */
  #open = [];
  #all = [];
  #rooms = [];
  /** Keys of the marks that Delete history took. */
  #purged = new Set();
  /** By key of a mark: the person who last brought it back, and whether the compacted board's page showed it. */
  #revivers = new Map();
  /** The letters that people have typed offline, with their names. */
  #waitingLetters = new Map();
  /** A Restore has needed the server on one board only, so later ids and clocks differ. */
  #hasOtherIds = false;
  #dice;
  #compact;
  #counts;

  constructor(seed, compact, counts) {
    [this.#dice, this.#compact, this.#counts] = [new Dice(seed), compact, counts];
    this.length = seed % 25 === 0 ? LONG_STEPS : STEPS;
    this.mayPurge = seed % 3 === 0;
    this.wish = { access: "link", others: seed % 7 !== 6 };
    this.names = ["Ann", "Bob", ...([["Cem"], ["Viewer"]][seed % 8] ?? [])];
  }

  async play() {
    const options = {
      method: "POST",
      body: JSON.stringify(this.wish),
      headers: { "content-type": "application/json" },
    };
    this.#rooms = await both([0, 1], async () => ({ ...(await (await fetch(ROOMS, options)).json()), rev: 0 }));
    try {
      for (const name of this.names) await this.#openTab(name);
      await this.#do(this.#open[0], "note");
      await this.#do(this.#open[1], this.#dice.pick(["picture", "shape", "note"]));
      await this.#do(
        this.#open[this.#dice.pick([0, 1, 1])],
        this.#dice.pick(["delete", "delete", "clear", "undo", "type"]),
      );
      if (this.#dice.below(4)) await this.#network("Bob", false);
      for (let step = 0, pair = this.#open[1]; step < this.length; step += 1) {
        if (!this.#open.includes(pair)) pair = this.#open.at(-1);
        if (this.#dice.below(4) === 0) pair = this.#dice.pick(this.#open);
        if (!this.#compare(pair) || this.#hasOtherIds) break;
        await this.#step(pair);
      }
      await this.#finish();
    } finally {
      await both(this.#open.flat(), (tab) => tab.close());
      await both(this.#rooms, (room) => asOwner(room, "DELETE", ""));
      for (const { name } of this.#all.flat()) devices.delete(name);
    }
  }

  async #step(pair) {
    const [dice, name] = [this.#dice, nameOf(pair)];
    const chance = dice.below(100);
    if (chance < 7) return this.#network(name, !isOnline(pair));
    if (chance < 15) return this.#week();
    if (chance < 18 && this.mayPurge) return this.#purge();
    if (chance >= 90) return this.#changeTabs(pair);
    // Most work is done offline.
    if (chance >= 84 && isOnline(pair)) return this.#network(name, false);
    if (name !== "Viewer") await this.#do(pair, dice.pick(dice.below(2) ? OFTEN : Object.keys(COMMANDS)));
  }

  async #do(pair, command, whileSent = () => {}) {
    // History then says that it is incomplete.
    if (command === "restore" && this.#purged.size) return;
    this.#note(command, pair);
    const [seed, letter] = [this.#dice.below(2 ** 30), String.fromCharCode(FIRST_LETTER + this.steps.length)];
    const [before, said] = [pair[PLAIN].keys, pair[COMPACTED].said.length];
    const after = await both(pair, async (tab) => {
      await COMMANDS[command](tab, new Dice(seed), letter);
      whileSent(tab);
      return tab.keys;
    });
    if (command === "restore")
      this.#hasOtherIds ||= pair[PLAIN].board.replica.seq !== pair[COMPACTED].board.replica.seq;
    for (const key of after[PLAIN].filter((each) => !before.includes(each) && /^(un|re)do/.test(command)))
      this.#revivers.set(key, { name: nameOf(pair), tab: after[COMPACTED].includes(key) && pair[COMPACTED] });
    if (isOnline(pair)) return this.#settle();
    if (command === "type") this.#waitingLetters.set(letter, nameOf(pair));
    if (/when you reconnect/.test(pair[COMPACTED].said.slice(said))) {
      this.#count("undo waited for the server");
      await this.#network(nameOf(pair), true);
    }
  }

  async #changeTabs(pair) {
    const name = nameOf(pair);
    const what = this.#dice.pick(["reload", "reload", "reopen", "reopen", "second tab", "crash", "reopen online"]);
    // The server saves the change, but it stays in the browser's queue.
    if (what === "crash" && name !== "Viewer") {
      await this.#do(pair, this.#dice.pick(OFTEN), (tab) => tab.board.outbox.close());
      if (!this.#compare(pair)) return;
      await this.#network(name, false);
    }
    this.#note(what, pair);
    const tabs = this.#tabsOf(name);
    if (what === "second tab" && tabs.length === 1) return this.#openTab(name);
    this.#open.splice(this.#open.indexOf(pair), 1);
    const pasts = await both(pair, (tab) => tab.close());
    if (what === "reopen online") await this.#network(name, true);
    if (what !== "second tab") return this.#openTab(name, what === "reload" ? pasts : []);
    for (const tab of this.#tabsOf(name)[0]) tab.takeOver();
    await tick();
    await this.#settle();
  }

  async #openTab(name, pasts = []) {
    const [chance, link] = [this.#dice.below(2 ** 30), name === "Viewer" ? "view_key" : "edit_key"];
    const pair = this.#rooms.map((room, at) => new Tab(room.room, name, room[link], chance, pasts[at]));
    this.#open.push(pair);
    this.#all.push(pair);
    await both(pair, (tab) => tab.open());
    if (isOnline(pair)) await this.#settle();
    return pair;
  }

  async #network(name, isUp) {
    this.steps.push(`${name} ${isUp ? "online" : "offline"}`);
    const away = this.#tabsOf(name).filter((pair) => !isOnline(pair));
    if (!isUp) for (const tab of this.#tabsOf(name).flat()) tab.board.link.setFault("cut", true);
    for (const { room } of this.#rooms) devices.get(`${room}~${name}`).isOnline = isUp;
    // One tab after the other, so that both boards get the same revisions.
    for (const pair of isUp ? away : []) {
      for (const tab of pair) tab.board.link.setFault("cut", false);
      await this.#settle();
    }
  }

  async #week() {
    this.#note("a week");
    await this.#compacted(true);
  }

  async #purge() {
    this.#note("Delete history");
    const witness = this.#open.find((pair) => isOnline(pair) && nameOf(pair) !== "Viewer");
    const { picture } = (witness ?? (await this.#openTab(`Guest${this.steps.length}`)))[PLAIN].board.replica;
    for (const key of picture.marks.map(keyOf)) if (!picture.get(key)) this.#purged.add(key);
    // Letters that were saved are part of the deleted history.
    for (const { letter } of picture.marks.flatMap((mark) => picture.slots(keyOf(mark))))
      this.#waitingLetters.delete(letter);
    assert.equal((await asOwner(this.#rooms[COMPACTED], "DELETE", "/history")).status, 204);
    await this.#compacted(false);
  }

  async #compacted(isLater) {
    const room = this.#rooms[COMPACTED];
    const { pruned, rev } = await this.#compact(room.room, isLater);
    this.#count("pruned operations", pruned);
    room.rev = rev;
    await this.#settle();
    const reporting = this.#open.filter((pair) => isOnline(pair) && this.#dice.below(4));
    await both(reporting, (pair) => pair[COMPACTED].report());
    await this.#settle();
  }

  /** Waits until all connected tabs have saved everything, and have their pictures and offline copies. */
  #settle() {
    return both(this.#rooms, async (room, at) => {
      const tabs = this.#open.filter(isOnline).map((pair) => pair[at]);
      do {
        for (const tab of tabs) await tab.saved(room.rev);
        room.rev = Math.max(room.rev, ...tabs.map(({ board }) => board.replica.rev));
      } while (tabs.some(({ board: { replica } }) => replica.rev < room.rev || !replica.isSynced));
      for (const tab of tabs) await tab.pictures.resending;
      for (const tab of tabs) {
        await tab.writeCopy();
        if (at === COMPACTED) for (const hash of hashesOf(tab)) await tab.pictures.images.file(hash);
      }
    });
  }

  /** Returns whether the story can go on: the marks that Delete history took make no difference yet. */
  #compare(pair) {
    const [plain, compacted] = pair.map((tab) => tab.content(this.#purged));
    same(compacted, plain, `${nameOf(pair)} sees another board after compaction`);
    const { editor, keys } = pair[COMPACTED];
    const drawn = [...editor.stage.scene.marks()].map(({ operation }) => keyOf(operation));
    same(drawn.sort(), keys.sort(), "the screen is out of date");
    return !this.#purged.size || pair[PLAIN].content().join() === pair[COMPACTED].content().join();
  }

  async #finish() {
    if (!this.#open.every(isOnline)) await (this.mayPurge ? this.#purge() : this.#week());
    for (const name of new Set(this.#open.map(nameOf))) await this.#network(name, true);
    const [plain, compacted] = await this.#openTab("Newcomer");
    for (const pair of this.#open) {
      this.#compare(pair);
      if (nameOf(pair) !== "Viewer") same(pair[COMPACTED].content(), compacted.content(), '"Saved" is not true');
      else same(pair[COMPACTED].keys, compacted.keys, "the viewer sees other marks");
    }
    for (const hash of hashesOf(compacted))
      assert.ok(await compacted.pictures.images.file(hash), "a picture has lost its file");
    for (const { refusals, offered } of this.#all.flat()) {
      const refused = [...refusals, ...offered.filter(({ reason }) => reason === "refused")];
      assert.ok(!refused.length, `a page says "Not saved": ${JSON.stringify(refused)}`);
    }
    for (const pair of this.#all) {
      const [wanted, offered] = pair.map((tab) => this.#offeredMarks(tab));
      const missing = wanted.filter((mark) => !offered.includes(mark));
      same([], missing, `${nameOf(pair)} gets less text back after compaction`);
      // A page that lacks a deletion cannot know who deleted, and offers the text to be safe.
      this.#count("texts offered only after compaction", offered.length - wanted.length);
    }
    for (const key of plain.keys)
      if (this.#purged.has(key) && !compacted.keys.includes(key)) this.#checkGivenBack(key, plain);
    this.#count("stories");
  }

  #offeredMarks({ offered }) {
    const texts = offered.filter(({ mark, text }) => text && !this.#purged.has(mark));
    return [...new Set(texts.filter(({ marks }) => !marks).map(({ mark }) => mark))].sort();
  }

  #checkGivenBack(key, plain) {
    const pagesOf = (name) => this.#all.filter((pair) => nameOf(pair) === name).map((pair) => pair[COMPACTED]);
    const offersOf = (name) => pagesOf(name).flatMap(({ offered }) => offered.filter(({ mark }) => mark === key));
    const { name, tab } = this.#revivers.get(key);
    const isOffered = offersOf(name).some(({ marks }) => marks?.length);
    const isTold = pagesOf(name).some(({ said }) => /deleted/.test(said));
    const mustOffer = this.#open.flat().includes(tab);
    assert.ok(isOffered || (isTold && !mustOffer), `${name} brought back a mark, and lost it silently`);
    this.#count(isOffered ? "purged marks offered back" : "purged marks reported");
    for (const { letter } of plain.board.replica.picture.letters(key)) {
      const writer = this.#waitingLetters.get(letter);
      if (writer) assert.ok(JSON.stringify(offersOf(writer)).includes(letter), `${writer} did not get typed text back`);
    }
  }

  #tabsOf(name) {
    return this.#open.filter((pair) => nameOf(pair) === name);
  }

  #note(what, pair) {
    this.steps.push(pair ? `${nameOf(pair)}#${this.#all.indexOf(pair)} ${what}` : what);
    this.#count(what);
  }

  #count(what, more = 1) {
    this.#counts[what] = (this.#counts[what] ?? 0) + more;
  }
}

const both = (list, action) => Promise.all(list.map(action));
const nameOf = ([tab]) => tab.board.person.name;
const isOnline = ([tab]) => tab.device.isOnline && !tab.board.link.faults.cut;
const hashesOf = ({ marks }) => new Set(marks.flatMap(({ operation }) => operation.sha256 ?? []));
const asOwner = ({ room, owner_key }, method, path) =>
  fetch(`${ROOMS}/${room}${path}`, { method, headers: { "x-liveboard-key": owner_key } });

function same(found, wanted, fault) {
  if (found.join() === wanted.join()) return;
  const only = (sign, one, other) => one.filter((line) => !other.includes(line)).map((line) => `\n  ${sign} ${line}`);
  assert.fail(fault + [...only("-", wanted, found), ...only("+", found, wanted)].join(""));
}
