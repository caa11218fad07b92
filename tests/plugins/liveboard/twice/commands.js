// What a person can do to a board. A command gets a tab and dice, and does the same on equal boards.

import { revisionsOf, withArchived } from "../../../../web/liveboard/client/archive.js";
import { History } from "../../../../web/liveboard/client/history.js";
import { keyOf } from "../../../../web/liveboard/core/operations.js";
import { arrange } from "../../../../web/liveboard/editor/arrange.js";
import { chosen, copiesOf, duplicate, put, textOf } from "../../../../web/liveboard/editor/clipboard.js";
import { cut, pasteCut } from "../../../../web/liveboard/editor/cutting.js";
import { emptyText } from "../../../../web/liveboard/editor/new_text.js";
import { addTexts } from "../../../../web/liveboard/editor/notes.js";
import { explainTurn, undoByRestoring } from "../../../../web/liveboard/editor/restore.js";
import { restoreRevision } from "../../../../web/liveboard/editor/restore_revision.js";
import { restyled } from "../../../../web/liveboard/editor/restyle.js";
import { reroute } from "../../../../web/liveboard/editor/routes.js";
import { EraserTool } from "../../../../web/liveboard/editor/tools/eraser.js";
import { InkTool } from "../../../../web/liveboard/editor/tools/ink.js";
import { SelectTool } from "../../../../web/liveboard/editor/tools/select.js";
import { ShapeTool } from "../../../../web/liveboard/editor/tools/shape.js";
import { placeAfter, typing } from "../../../../web/liveboard/editor/typing.js";
import { clear } from "../../../../web/liveboard/panels/clear.js";

const ALIGNED = ["left", "centre", "right", "top", "middle", "bottom"].map((side) => `align-${side}`);
const STYLES = [{ color: 255 }, { width: 9 }, { fill: 77 }, { letters: 300 }, { dash: 1 }, { heads: 3 }];

export class Dice {
  constructor(seed) {
    this.state = Math.imul(seed + 1, 0x9e3779b1);
  }

  below(count) {
    this.state = (Math.imul(this.state ^ (this.state >>> 15), 0x2c1b3c6d) + 0x297a2d39) | 0;
    return Math.floor(((this.state >>> 0) / 2 ** 32) * count);
  }

  pick(list) {
    return list[this.below(list.length)];
  }

  point() {
    return { x: this.below(6000), y: this.below(4000) };
  }
}

/** Selects some marks that this person may edit, and returns the first. */
function select({ editor, board, marks }, dice, count = dice.pick([1, 1, 2, 3]), kinds = /./) {
  const own = marks.filter(({ operation }) => board.mayChangeOthers || board.isMine(operation.site));
  const keys = own.filter(({ operation }) => kinds.test(operation.kind)).map(({ operation }) => keyOf(operation));
  editor.select(keys.length ? Array.from({ length: count }, () => dice.pick(keys)) : []);
  return editor.idsOf(editor.selected)[0];
}

/** A place on a mark, in shares of its box, and so many units beyond. */
function on(tab, dice, [across, down, dx = 0, dy = 0] = [0.5, 0.5], kinds = /./) {
  const id = select(tab, dice, 1, kinds);
  if (!id) return dice.point();
  const { x0, y0, x1, y1 } = tab.editor.stage.scene.boxOf(keyOf(id));
  return { x: Math.round(x0 + across * (x1 - x0)) + dx, y: Math.round(y0 + down * (y1 - y0)) + dy };
}

function drag({ editor }, tool, from, to, keys = {}) {
  const [first, ...rest] = [0, 0.25, 0.5, 0.75, 1].map((share) => {
    const [x, y] = [from.x + share * (to.x - from.x), from.y + share * (to.y - from.y)].map(Math.round);
    const [left, top] = editor.view.toCanvas(x, y);
    return { x, y, left, top, pressure: 0.5, time: share * 400, isPen: false, ...keys };
  });
  tool.press(first);
  tool.drag(rest);
  tool.lift(rest.at(-1));
}

const dragging = (place, keys, kinds) => (tab, dice) =>
  drag(tab, new SelectTool(tab.editor, () => {}), on(tab, dice, place, kinds), dice.point(), keys);

const erasing = (isPart) => (tab, dice) => {
  tab.editor.style.isPart = isPart;
  const from = on(tab, dice, undefined, isPart ? /stroke/ : /./);
  drag(tab, new EraserTool(tab.editor), from, { ...from, x: from.x + 100 });
};

const arranging = (names, count) => (tab, dice) => select(tab, dice, count) && arrange(tab.editor, dice.pick(names));

const attaching = (key, fieldsOf) => (tab, dice) => {
  const id = select(tab, dice, 1);
  if (id) tab.board.attach([id], key, fieldsOf(tab.board.person.name, dice));
};

const turning = (isUndo) => async (tab) => {
  const { board, editor } = tab;
  const before = [...editor.stage.scene.marks()];
  const step = isUndo ? board.undoHistory.nextUndo : board.undoHistory.nextRedo;
  const rest = isUndo ? board.undo() : board.redo();
  if (rest) await undoByRestoring(editor, rest);
  else if (step) await explainTurn(editor, step, before, [...editor.stage.scene.marks()], isUndo);
};

/** Cuts the selection. `between` may return another tab to paste in. Returns the clipboard's text. */
export async function cutAndPaste(tab, at, between = () => tab) {
  const marks = chosen(tab.editor);
  const copies = copiesOf(tab.editor, marks);
  const text = textOf(tab.editor, marks, new Map(), { cut: cut(tab.editor, marks) });
  const { editor } = await between();
  if (!(await pasteCut(editor, text, at))) put(editor, copies);
  return text;
}

export const COMMANDS = {
  note({ editor }, dice) {
    const empty = emptyText(editor, dice.pick(["note", "note", "text"]), dice.point());
    addTexts(editor, [{ ...empty, text: `Idea ${dice.below(1000)}` }]);
  },
  ink: (tab, dice) => drag(tab, new InkTool(tab.editor, dice.pick(["pen", "highlighter"])), dice.point(), dice.point()),
  shape(tab, dice) {
    drag(tab, new ShapeTool(tab.editor, dice.pick(["rectangle", "ellipse", "diamond"])), dice.point(), dice.point());
  },
  arrow: (tab, dice) =>
    drag(tab, new ShapeTool(tab.editor, dice.pick(["arrow", "line"])), on(tab, dice), on(tab, dice)),
  async picture({ pictures, board, device }, dice) {
    if (!device.isOnline) return;
    const file = new Blob([`GIF89a ${dice.below(3)}`], { type: "image/gif" });
    const { sha256, bytes, type } = await pictures.images.put(file);
    board.do({ kind: "image", type, sha256, fileBytes: bytes, ...dice.point(), width: 800, height: 600 });
  },
  /** Each insert is one letter that the story uses only once. */
  type(tab, dice, letter) {
    const id = select(tab, dice, 1, /text|shape/);
    if (!id || !tab.editor.mayChange(id)) return;
    const { replica } = tab.board;
    const letters = replica.picture.letters(keyOf(id));
    const at = dice.below(letters.length + 1);
    const place = placeAfter(replica.picture, id, letters[at - 1] ?? null);
    tab.board.doAll(typing(replica, id, letters.slice(at, at + dice.below(3)), place, [letter]).bodies);
  },
  move: dragging(),
  "drag a copy": dragging(undefined, { isCopy: true }),
  resize: dragging([1, 1, 40, 40]),
  rotate: dragging([0.5, 0, 0, -232]),
  bend: dragging(undefined, {}, /shape/),
  nudge: (tab, dice) => select(tab, dice) && tab.editor.move(8, -80),
  restyle(tab, dice) {
    if (select(tab, dice)) tab.board.doAll(restyled(tab.editor.marksOf(tab.editor.selected), dice.pick(STYLES)));
  },
  stack: arranging(["front", "back"]),
  arrange: arranging(["group", "ungroup", "lock", "frame", "turn"]),
  align: arranging([...ALIGNED, "spread-across", "spread-down"], 5),
  route: (tab, dice) => select(tab, dice, 2, /shape/) && reroute(tab.editor, dice.pick(["elbow", "straight"])),
  duplicate: (tab, dice) => select(tab, dice, 2, dice.pick([/./, /image/])) && duplicate(tab.editor),
  "cut and paste": (tab, dice) => select(tab, dice) && cutAndPaste(tab, dice.point()),
  delete: (tab, dice) => select(tab, dice) && tab.editor.erase(tab.editor.selected),
  erase: erasing(false),
  "erase a part": erasing(true),
  clear({ editor }) {
    clear(
      editor,
      [...editor.stage.scene.marks()].map(({ operation }) => keyOf(operation)),
    );
  },
  link: attaching("link", (_, dice) => ({ url: `https://example.com/${dice.below(9)}` })),
  comment: attaching("comment", (person, dice) => ({ id: `${dice.below(99)}`, person, text: "Why?" })),
  resolve: attaching("resolved", () => ({ seen: 1 })),
  vote: attaching("vote", (person, dice) => ({ poll: "p", person, count: dice.below(3) })),
  poll: ({ board }, dice) => board.attach([], "poll", { id: "p", votes: 3, open: dice.below(2) === 0 }),
  timer: ({ board }, dice) => board.attach([], "timer", { leftMs: dice.below(9000) }),
  undo: turning(true),
  redo: turning(false),
  async restore({ board, editor, device }, dice) {
    if (!device.isOnline) return;
    const history = new History(await withArchived(board, await revisionsOf(board)));
    await restoreRevision(editor, history, dice.below(history.length + 1), "A part is gone.");
  },
};
