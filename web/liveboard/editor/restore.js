// Computes the operations that change a board back to an earlier picture.

import { fieldsOf } from "../client/attachments.js";
import { checked, marksOf } from "../client/board_file.js";
import { wordsOf } from "../client/links.js";
import { needsDropped } from "../client/revival.js";
import { OWN, operationsOf } from "../client/settings.js";
import { turning } from "../client/undo_history.js";
import { LETTERS_MAX, writing } from "../client/writing.js";
import { compareRanks } from "../core/features.js";
import { INTEGER_MAX } from "../core/bytes.js";
import { byName, COORDINATE_MAX, idOf, isServers, keyOf, partsOf, PLACED_MAX, RANGES_MAX, TARGETS_MAX } from "../core/operations.js";
import { Picture } from "../core/picture.js";
import { groupOf } from "../geometry/groups.js";
import { resized } from "../geometry/scaling.js";
import { pointsOf } from "../geometry/shapes.js";
import { untieLooseEnds } from "./loose_ends.js";
import { finishTakenOverTurn } from "./taken_over.js";
import { archivedOf, hasOthersErasure, mayChangeMark, NotRevived, prepareRevival, revive, whatRulesChanged, wishFor } from "./reviving.js";
import { textEdits } from "./text_diff.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Erased} Erased */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Range} Range */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const STYLE = /** @type {const} */ (["color", "size", "opacity", "fill"]);
const VALUES = /** @type {const} */ (["locked", "turn", "letters", "dash", "heads", "frame"]);
/** Attachments that are properties of a mark: the latest counts, and `{}` is none. */
const ATTACHED = ["link", "route"];
const ON_SERVER = "If this step brings back objects that were deleted long ago, they show when you reconnect.";
const COPY_LACKS = "A copy lacks the later comments and votes, and counts as your drawing.";
const NO_EFFECT = "This step changes nothing, because its objects have been changed or deleted since.";
/** The steps that change nothing in the drawing, by the key of their attachment. @type {Record<string, string>} */
const ATTACHING = {
  vote: "your last change to your votes",
  poll: "your last change to the round of voting",
  comment: "your last change to the comments",
  resolved: "your last change to the comments",
  timer: "your last change to the timer",
};

/**
 * Marks that show are changed in place. The others are drawn again as copies, so `revive` brings them back first.
 * @param {import("../client/replica.js").Replica} replica must make the operations next, in this order
 * @param {Iterable<Shown>} wanted the lowest first
 * @returns {Body[]}
 */
export function restoring(replica, wanted) {
  const { picture } = replica;
  const { stack, kept, redrawn, names, pile } = redraw(replica, wanted);
  const keys = new Set(kept.map(({ mark }) => keyOf(mark.operation)));
  /** @type {Erased[]} */
  const erased = [...picture.shown()].filter(({ operation }) => !keys.has(keyOf(operation))).map((mark) => ({ ...idOf(mark), ranges: [] }));
  /** @type {Body[]} */
  const furtherErasures = [];
  const placed = kept.filter(({ there, mark }) => isMoved(there, mark)).map(({ mark }) => ({ ...idOf(mark), dx: mark.dx, dy: mark.dy }));
  /** Targets by the JSON of their change. @type {Map<string, OpId[]>} */
  const changes = new Map();
  /** @type {Map<string, OpId[]>} */
  const groups = new Map();
  const regrouped = new Set(redrawn.map(({ set }) => set.groupName));
  for (const { id, set } of redrawn) if (set.groupName) collect(groups, set.groupName, id);
  for (const { there, mark } of kept) {
    const removedNow = needsPoints(there, mark) ? [] : there.removed;
    const [ranges, ...more] = mark.removed.join() === removedNow.join() ? [] : partsOf(mark.removed, RANGES_MAX);
    if (ranges) erased.push({ ...idOf(mark), ranges });
    for (const part of more) furtherErasures.push({ kind: "erase", targets: [{ ...idOf(mark), ranges: part }] });
    for (const body of changed(there, mark, names)) collect(changes, JSON.stringify(body), idOf(mark));
    if (groupOf(mark)) collect(groups, groupOf(mark), idOf(mark));
    if (groupOf(mark) !== groupOf(there)) regrouped.add(groupOf(mark));
  }
  return [
    ...stack,
    ...restack(pile, replica.nextLamport),
    ...redrawn.flatMap(({ id, set, writes }) => [...writes, ...operationsOf(set, id, names)]),
    // A reshape ends the erased ranges, so it comes before the wanted ones.
    ...kept.flatMap(({ there, mark }) => reshaped(there, mark)),
    ...inParts(erased, (targets) => ({ kind: "erase", targets })),
    ...furtherErasures,
    ...inParts(placed, (targets) => ({ kind: "place", targets }), PLACED_MAX),
    ...[...changes].flatMap(([body, ids]) => inParts(ids, (targets) => ({ ...JSON.parse(body), targets }))),
    ...kept.flatMap(({ there, mark }) => (wordsOf(there) === wordsOf(mark) ? [] : textEdits(idOf(mark), picture.letters(keyOf(mark.operation)), wordsOf(mark)))),
    ...[...groups].flatMap(([name, ids]) => (regrouped.has(name) ? inParts(ids, (targets) => ({ kind: "arrange", targets, group: 1 })) : [])),
  ];
}

/**
 * The same for this person. Where people edit only their own marks, the others' marks stay as they are now.
 * So do this person's marks that somebody else has locked or partly rubbed out.
 * @param {import("../client/board.js").Board} board @param {Iterable<Shown>} wanted @returns {Body[]}
 */
export function restoringAllowed(board, wanted) {
  const { replica } = board;
  if (board.mayChangeOthers) return restoring(replica, wanted);
  const isMine = (/** @type {OpId} */ id) => mayChangeMark(board, id);
  const own = [...wanted].filter(({ operation }) => isMine(operation));
  const ownAllowed = own.flatMap((mark) => (hasOthersErasure(board, mark.operation) ? (replica.picture.get(keyOf(mark.operation)) ?? []) : mark));
  const mixed = [...ownAllowed, ...[...replica.picture.shown()].filter(({ operation }) => !isMine(operation))];
  return restoring(replica, mixed.sort(compareRanks)).flatMap((body) => {
    if (!("targets" in body)) return body;
    const targets = body.targets.filter(isMine);
    return targets.length ? /** @type {Body} */ ({ ...body, targets }) : [];
  });
}

/** A wanted mark with its rank, and how it shows now unless it is drawn again. @typedef {{id: OpId, rank: number, there?: Shown}} Layer */

/** Draws deleted marks again. @param {import("../client/replica.js").Replica} replica @param {Iterable<Shown>} wanted */
function redraw({ picture, identity: { site }, seq }, wanted) {
  /** @type {Body[]} */
  const stack = [];
  const kept = [];
  const redrawn = [];
  /** @type {Layer[]} */
  const pile = [];
  /** The id that each wanted mark will have, by its old key. @type {Map<string, OpId>} */
  const names = new Map();
  for (const mark of wanted) {
    const key = keyOf(mark.operation);
    const there = picture.get(key);
    if (there && canTurnInto(there, mark)) {
      kept.push({ there, mark });
      names.set(key, idOf(mark));
      pile.push({ id: idOf(mark), rank: rankOf(mark), there });
      continue;
    }
    // A text may have grown beyond what one operation holds. It is drawn with its beginning, and gets the rest written.
    const letters = mark.operation.kind === "text" ? [...mark.operation.text] : [];
    const rest = letters.splice(LETTERS_MAX).join("");
    const drawn = rest ? /** @type {Shown} */ ({ ...mark, operation: { ...mark.operation, text: letters.join("") } }) : mark;
    // `checked` drops a mark that was moved beyond the largest coordinate.
    for (const { set, ...body } of marksOf(drawn).flatMap((piece) => checked(piece) ?? [])) {
      const id = { site, seq: seq + stack.push(body) };
      // Of a stroke in pieces, the first gets the comments and votes.
      const attachments = saidOf(mark).filter((each) => !names.has(key) || [...OWN, ...ATTACHED].includes(each.key));
      const writes = writing(id, [], { ...id, at: letters.length }, rest);
      redrawn.push({ id, writes, set: { ...set, attachments } });
      if (!names.has(key)) names.set(key, id);
      pile.push({ id, rank: rankOf(mark) });
    }
  }
  return { stack, kept, redrawn, names, pile };
}

/** Gives marks their old ranks. @param {Layer[]} pile the lowest first @param {number} lamport of the first new mark @returns {Body[]} */
function restack(pile, lamport) {
  const top = pile.findLastIndex(({ there }) => there);
  // New marks land on top, in their order, so those above all others need no rank.
  const layers = (pile[top]?.rank ?? 0) < lamport ? pile.slice(0, top + 1) : pile;
  /** @type {Body[]} */
  const bodies = [];
  let wasSet = false;
  for (const [at, { id, rank, there }] of layers.entries()) {
    const below = layers[at - 1];
    // Of equal ranks, the one that was set last lies on top.
    /** @type {boolean} */
    const isCovered = below?.rank === rank && (wasSet || (!!below.there && !!there && compareRanks(below.there, there) > 0));
    wasSet = !there || rankOf(there) !== rank || isCovered;
    if (wasSet) bodies.push({ kind: "arrange", targets: [id], rank });
  }
  return bodies;
}

/** @param {Shown} shown */
const rankOf = ({ operation, features }) => features?.values.rank ?? operation.lamport;

/** The attachments that count on a mark. @param {Shown} shown */
const saidOf = ({ operation, features }) => (features?.said ?? []).filter(({ key, site }) => !OWN.includes(key) || site === operation.site);

/** The attachments that can be changed back, by what they set: a property, or a comment. @param {Shown} shown */
function attachedOf(shown) {
  const said = saidOf(shown).filter(({ key }) => key === "comment" || ATTACHED.includes(key));
  return new Map([
    ...ATTACHED.map((key) => /** @type {const} */ ([key, { key, value: "{}" }])),
    ...said.map(({ key, value }) => /** @type {const} */ ([key === "comment" ? JSON.stringify([fieldsOf(value).person, fieldsOf(value).id]) : key, { key, value }])),
  ]);
}

/** @param {Map<string, OpId[]>} lists @param {string} name @param {OpId} id */
function collect(lists, name, id) {
  if (!lists.has(name)) lists.set(name, []);
  lists.get(name)?.push(id);
}

/**
 * Undoes a step, or does it again, when that cannot be said under its own site any more.
 * @param {import("./editor_state.js").EditorState} editor @param {import("../client/undo_history.js").Turn} turn
 */
export async function undoByRestoring(editor, turn) {
  const { board } = editor;
  const { sites, visible, isReversed = false } = turn;
  const isUndo = visible === isReversed;
  const archived = await archivedOf(board);
  if (!archived) {
    board.undoHistory.putBack(isUndo);
    return editor.say("This step needs the server, which does not answer. Try again later.");
  }
  let prepared;
  try {
    const { picture, operations } = turned(board, archived, turn);
    prepared = await prepareRevival(board, wishFor(board, picture, operations));
  } catch (error) {
    board.undoHistory.putBack(isUndo);
    if (!(error instanceof NotRevived)) throw error;
    return editor.say(`This step was not ${error.mayBeSaved ? "completely " : ""}${isUndo ? "undone" : "redone"}. ${error.message}`);
  }
  const { purged, wish } = prepared;
  // Colleagues may have drawn during the wait for the server.
  const wanted = [...turned(board, archived, turn).picture.shown()].filter(({ operation }) => !purged.has(keyOf(operation)));
  const before = [...board.replica.picture.shown()];
  const drawnBefore = [...editor.stage.scene.marks()];
  const isChanged = revive(board, prepared, () => restoringAllowed(board, wanted));
  editor.dispatchEvent(new CustomEvent("turned", { detail: { step: turn, before: drawnBefore } }));
  const lacking = whatIsLacking(board, prepared);
  if (!isChanged) return editor.say(lacking || NO_EFFECT);
  if (isUndo) board.undoHistory.tookBack();
  if (lacking) editor.say(lacking);
  else if (wish.marks.length === 0) sayWhatTurnDid(editor, { sites }, before, [...board.replica.picture.shown()], isUndo);
}

/**
 * The board as it would be if the step's own sites had made the turn.
 * @param {import("../client/board.js").Board} board @param {import("../core/types.d.ts").Entry[]} archived
 * @param {import("../client/undo_history.js").Turn} turn
 */
function turned({ replica }, archived, { sites, hidden = {}, visible }) {
  const operations = [...archived, ...replica.saved.entries, ...replica.unsaved].map(({ operation }) => operation);
  const picture = new Picture();
  for (const operation of operations) picture.add(operation);
  let seq = INTEGER_MAX;
  for (const side of [{ bySite: sites, visible }, { bySite: hidden, visible: !visible }]) {
    for (const [site, seqs] of Object.entries(side.bySite)) {
      for (const body of turning(seqs, side.visible)) {
        seq -= 1;
        picture.add(/** @type {import("../core/types.d.ts").Operation} */ ({ ...body, site, seq, lamport: INTEGER_MAX }));
      }
    }
  }
  const whole = new Map(operations.filter(({ kind }) => kind !== "pruned").map((operation) => [keyOf(operation), operation]));
  return { picture, operations: [...whole.values()] };
}

/**
 * Sentences about the wished marks that have not come back as themselves, or an empty string.
 * @param {import("../client/board.js").Board} board @param {import("./reviving.js").Prepared} prepared
 */
export function whatIsLacking(board, prepared) {
  const { wish, purged, withheld, whyCopied } = prepared;
  const allowed = wish.marks.filter((mark) => mayChangeMark(board, mark) && !hasOthersErasure(board, mark));
  const forGood = purged.size - withheld.size;
  const copied = allowed.map(keyOf).filter((key) => !board.replica.picture.get(key) && !purged.has(key)).length;
  const sentences = [];
  if (withheld.size) sentences.push(`${withheld.size === 1 ? "1 object stays" : `${withheld.size} objects stay`} deleted, because only the board's owner can undo that deletion.`);
  if (forGood) sentences.push(`${forGood === 1 ? "1 object was" : `${forGood} objects were`} deleted for good with the board's history.`);
  if (copied) sentences.push(`${copied === 1 ? "1 object is a copy" : `${copied} objects are copies`}, because ${whyCopied}. ${COPY_LACKS}`);
  return [...sentences, whatRulesChanged(board, prepared)].join(" ").trim();
}

/**
 * Follows an undo or redo that the page has made under its own site.
 * @param {import("./editor_state.js").EditorState} editor @param {import("../client/undo_history.js").Step} step
 * @param {Shown[]} before @param {Shown[]} after @param {boolean} isUndo
 */
export async function explainTurn(editor, step, before, after, isUndo) {
  const finishing = finishTakenOverTurn(editor, step, () => sayWhatTurnDid(editor, step, before, after, isUndo));
  untieLooseEnds(editor, step, before);
  await finishing;
}

/**
 * Says so when an undo or redo has removed what colleagues did after the step, or has changed nothing.
 * @param {import("./editor_state.js").EditorState} editor @param {import("../client/undo_history.js").Step} step
 * @param {Shown[]} before @param {Shown[]} after @param {boolean} isUndo
 */
function sayWhatTurnDid(editor, { sites, attached }, before, after, isUndo) {
  const what = ATTACHING[attached?.key ?? ""];
  if (what) return editor.say(`${isUndo ? "Undo has taken back" : "Redo has repeated"} ${what}.`);
  const { board } = editor;
  const { saved, unsaved, picture, isSynced } = board.replica;
  const turn = unsaved.at(-1)?.operation;
  if (turn && needsDropped(board.replica, turn)) return isSynced ? undefined : editor.say(ON_SERVER);
  if (before.length === after.length && before.every((shown, at) => shown === after[at])) return editor.say(NO_EFFECT);
  const gone = new Set(before.map(({ operation }) => keyOf(operation)));
  for (const { operation } of after) gone.delete(keyOf(operation));
  const since = Math.min(...Object.entries(sites).map(([site, [seq = 0]]) => saved.get({ site, seq })?.operation.lamport ?? Infinity));
  const names = new Set();
  for (const { operation } of gone.size ? saved.entries : []) {
    const { site, lamport } = operation;
    if (lamport < since || !("targets" in operation) || isServers(site) || board.isMine(site) || picture.isHidden(keyOf(operation))) continue;
    if (operation.targets.some((target) => gone.has(keyOf(target)))) names.add(board.others.names.get(site) ?? "a colleague");
  }
  if (names.size) editor.say(`This also removed changes by ${new Intl.ListFormat("en").format(names)}. ${isUndo ? "Redo" : "Undo"} brings them back.`);
}

/** The operations, without targets, that change a mark back. @param {Shown} there @param {Shown} mark @param {Map<string, OpId>} names @returns {object[]} */
function changed(there, mark, names) {
  const bodies = [];
  if (there.features?.said.length || mark.features?.said.length) {
    // Comments that were written later stay.
    const now = attachedOf(there);
    for (const [name, old] of attachedOf(mark)) if (now.get(name)?.value !== old.value) bodies.push({ kind: "attach", ...old });
  }
  const style = STYLE.filter((field) => mark[field] !== there[field]).map((field) => [field, mark[field]]);
  if (style.length) bodies.push({ kind: "restyle", ...Object.fromEntries(style) });
  for (const name of VALUES) if (valueOf(mark, name) !== valueOf(there, name)) bodies.push({ kind: "arrange", [name]: valueOf(mark, name) });
  if (groupOf(there) && !groupOf(mark)) bodies.push({ kind: "arrange", group: 0 });
  for (const [ends, name] of /** @type {const} */ ([[1, "start"], [2, "end"]])) {
    const old = mark.features?.[name];
    const anchor = old ? { ...old, ...names.get(keyOf(old)) } : null;
    if (JSON.stringify(anchor) !== JSON.stringify(there.features?.[name] ?? null)) bodies.push({ kind: "bind", ends, anchor });
  }
  return bodies;
}

/** @param {Shown} there @param {Shown} mark @returns {Body[]} */
function reshaped(there, mark) {
  const { operation } = mark;
  if (operation.kind === "stroke" && needsPoints(there, mark)) {
    return [{ kind: "reshape", targets: [idOf(mark)], points: operation.points, pressures: operation.pressures }];
  }
  if (operation.kind === "stroke" && differs(there, mark, "points")) return [];
  if (!differs(there, mark, "box") && !differs(there, mark, "points")) return [];
  if (there.features?.points || mark.features?.points) return [{ kind: "reshape", targets: [idOf(mark)], points: pointsOf(mark), pressures: null }];
  return resized([mark]).slice(0, 1);
}

/** @param {Shown} shown @param {typeof VALUES[number]} name */
const valueOf = ({ operation, features }, name) => features?.values[name] ?? (name === "heads" && "form" in operation && operation.form === "arrow" ? 2 : 0);

/** Whether the mark can be changed back in place. @param {Shown} there @param {Shown} mark */
function canTurnInto(there, mark) {
  return !isMoved(there, mark) || Math.max(Math.abs(mark.dx), Math.abs(mark.dy)) <= COORDINATE_MAX;
}

/** Whether a stroke needs its points set again: some that are wanted were erased, or it has others now. @param {Shown} there @param {Shown} mark */
function needsPoints(there, mark) {
  if (mark.operation.kind !== "stroke" || there.operation.kind !== "stroke") return false;
  if (!isWithin(there.removed, mark.removed)) return true;
  return differs(there, mark, "points") && String(there.operation.points) !== String(mark.operation.points);
}

/** @param {Shown} one @param {Shown} other */
const isMoved = (one, other) => one.dx !== other.dx || one.dy !== other.dy;

/** Whether different operations set this property. @param {Shown} one @param {Shown} other @param {string} name */
const differs = (one, other, name) => JSON.stringify(one.features?.by[name]) !== JSON.stringify(other.features?.by[name]);

/** Whether all points of some ranges are in others; neither touch among themselves. @param {Range[]} inner @param {Range[]} outer */
const isWithin = (inner, outer) => inner.every(([start, length]) => outer.some(([from, size]) => from <= start && start + length <= from + size));

/** @template {OpId} T @param {T[]} targets @param {(part: T[]) => Body} bodyOf @param {number} [most] in a part @returns {Body[]} */
function inParts(targets, bodyOf, most = TARGETS_MAX) {
  return partsOf(targets.sort(byName), most).map(bodyOf);
}
