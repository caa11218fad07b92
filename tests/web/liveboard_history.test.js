// History and Restore on random boards. The judge compares what people see, and knows nothing about ids.

import assert from "node:assert/strict";
import { test } from "node:test";

import { seeded } from "../../web/assets/random.js";
import { Author } from "../../web/liveboard/client/authors.js";
import { History } from "../../web/liveboard/client/history.js";
import { Replica } from "../../web/liveboard/client/replica.js";
import { keyOf } from "../../web/liveboard/core/operations.js";
import { Picture } from "../../web/liveboard/core/picture.js";
import { restoring, restoringAllowed } from "../../web/liveboard/editor/restore.js";

const SEEDS = Number(process.env.SEEDS ?? 100);
const STEPS = 70;
const STYLE = { color: 1, size: 16, opacity: 100 };
const WORDS = ["plan", " ", "茶", "\n", "größe 🎭"];
/** Fills a text's own operation, so that any further letter needs another one. */
const LONG = "🎭".repeat(1024);
const replicaOf = (digit) => new Replica(() => ({ site: digit.repeat(16), token: "0".repeat(32) }));
const idOf = ({ site, seq }) => ({ site, seq });
const sorted = (ids) => ids.sort((a, b) => a.site.localeCompare(b.site) || a.seq - b.seq);
const receive = (replica, entries) =>
  replica.receive({ type: "committed", rev: 0, operations: entries.map(({ bytes }) => ({ receipt: "", bytes })) });

function pictureOf(entries) {
  const picture = new Picture();
  for (const { operation } of entries) picture.add(operation);
  return picture;
}

/** One thing that a person might do. */
function randomBody(replica, chance) {
  const number = (most) => Math.floor(chance() * most);
  const pick = (items) => items[number(items.length)];
  const marks = [...replica.picture.shown()].map(({ operation }) => operation);
  const box = () => ({ x0: number(900), y0: number(900), x1: 1000 + number(900), y1: 1000 + number(900) });
  const points = () => Array.from({ length: 12 }, () => number(2000));
  const spot = { x: number(900), y: number(900) };
  if (marks.length < 2 || chance() < 0.25) {
    return pick([
      { kind: "shape", form: pick(["rectangle", "ellipse", "arrow", "line"]), ...STYLE, fill: 0, ...box() },
      {
        kind: "text",
        form: pick(["text", "note"]),
        ...STYLE,
        fill: 9,
        ...spot,
        width: 800,
        text: chance() < 0.1 ? LONG : pick(WORDS),
      },
      { kind: "stroke", tool: "pen", ...STYLE, points: points(), pressures: null },
      { kind: "image", type: "image/png", sha256: "ab".repeat(32), fileBytes: 9, ...spot, width: 80, height: 60 },
    ]);
  }
  const mark = pick(marks);
  const targets = [idOf(mark)];
  const several = sorted(marks.filter((each) => each === mark || chance() < 0.3).map(idOf));
  const attach = (key, value) => ({ kind: "attach", targets, key, value: JSON.stringify(value) });
  const choices = [
    { kind: "erase", targets: [{ ...idOf(mark), ranges: [] }] },
    { kind: "move", targets: several, dx: number(99), dy: -number(99) },
    { kind: "place", targets: [{ ...idOf(mark), dx: number(99), dy: number(99) }] },
    { kind: "resize", targets: [{ ...idOf(mark), box: Object.values(box()) }] },
    { kind: "arrange", targets: several, group: pick([0, 1, 1]) },
    { kind: "arrange", targets: several, rank: pick([-1, 3, replica.nextLamport, 10_000]) },
    { kind: "arrange", targets, ...pick([{ turn: 900 }, { locked: 1 }, { dash: 1 }, { letters: 99 }]) },
    attach("link", pick([{}, { url: `https://example.com/${number(9)}` }])),
    attach("comment", { id: `${number(2)}`, person: "ann", text: pick(["", "yes", "no"]) }),
  ];
  if (replica.seq) choices.push({ kind: "visibility", visible: chance() < 0.3, seqs: [1 + number(replica.seq)] });
  if (chance() < 0.2) choices.push({ kind: "clear", seen: replica.saved.sortedVersions() });
  if (mark.kind !== "image") choices.push({ kind: "restyle", targets, color: number(999) });
  if (mark.kind === "stroke") choices.push({ kind: "erase", targets: [{ ...idOf(mark), ranges: [[number(5), 1]] }] });
  if (mark.kind === "text" || mark.kind === "shape") {
    const letter = pick(replica.picture.letters(keyOf(mark)));
    const cuts = letter ? [{ ...idOf(letter), start: letter.at, length: 1 }] : [];
    const write = { kind: "write", targets, cuts, inserts: [{ ...idOf(mark), at: 0, text: pick(WORDS) }] };
    choices.push(write, write, write, { ...write, inserts: cuts.length ? [] : write.inserts });
  }
  const shape = pick(marks.filter(({ form }) => form === "rectangle" || form === "note"));
  if (mark.form === "arrow" || mark.form === "line") {
    const bind = { kind: "bind", targets, ends: pick([1, 2]), anchor: shape ? { ...idOf(shape), x: 500, y: 0 } : null };
    choices.push(bind, bind, bind, attach("route", { route: "elbow" }), { kind: "arrange", targets, heads: number(4) });
    choices.push({ kind: "reshape", targets, points: points(), pressures: null });
  }
  return pick(choices);
}

/** Two people take turns, and sometimes act before they have heard from each other. */
function randomBoard(seed) {
  const chance = seeded(seed);
  const people = ["a", "b"].map(replicaOf);
  const entries = [];
  for (let step = 0; step < STEPS; step += 1) {
    const replica = people[chance() < 0.5 ? 0 : 1];
    entries.push(replica.make(randomBody(replica, chance)).entry);
    if (chance() < 0.7) for (const each of people) receive(each, entries.slice(each.saved.size));
  }
  return entries;
}

/** The marks from the lowest up, a stroke as its pieces. A mark refers to another by its place in this list. */
function seen(picture) {
  const pieces = [...picture.shown()].flatMap((shown) => {
    const { operation: mark, features, dx, dy, removed } = shown;
    const moved = (points) => Array.from(points, (value, at) => value + (at % 2 ? dy : dx));
    if (mark.kind === "shape") return { shown, at: moved(features?.points ?? [mark.x0, mark.y0, mark.x1, mark.y1]) };
    if (mark.kind !== "stroke") return { shown, at: [...moved([mark.x, mark.y]), mark.width, mark.height] };
    const runs = [[]];
    for (const [at, value] of moved(mark.points).entries()) {
      if (removed.some(([start, length]) => start <= at >> 1 && at >> 1 < start + length)) runs.push([]);
      else runs.at(-1).push(value);
    }
    return runs.filter(({ length }) => length).map((at) => ({ shown, at }));
  });
  const groupOf = ({ features }) => (features?.values.group ? keyOf(features.by.group) : null);
  return pieces.map(({ shown, at }, index) => {
    const { operation: mark, features, color, size } = shown;
    const {
      turn = 0,
      locked = 0,
      dash = 0,
      letters = 0,
      heads = mark.form === "arrow" ? 2 : 0,
    } = features?.values ?? {};
    const said = (name) =>
      (features?.said ?? []).filter(({ key }) => key === name).map(({ value }) => JSON.parse(value));
    const anchors = [features?.start, features?.end].map((anchor) =>
      pieces.findIndex((each) => anchor && keyOf(each.shown.operation) === keyOf(anchor)),
    );
    const isFirstPiece = pieces[index - 1]?.shown !== shown;
    return {
      ...{
        what: mark.form ?? mark.kind,
        file: mark.sha256,
        at,
        color,
        size,
        turn,
        locked,
        dash,
        letters,
        heads,
        anchors,
      },
      words: mark.text ?? features?.words ?? "",
      group: pieces.findIndex((each) => groupOf(shown) && groupOf(each.shown) === groupOf(shown)),
      link: said("link").at(-1)?.url,
      route: said("route").at(-1)?.route,
      comments: new Map(isFirstPiece ? said("comment").map(({ id, text }) => [id, text]) : []),
    };
  });
}

test("Restore brings back what people saw, and undo takes that back", () => {
  for (let seed = 0; seed < SEEDS; seed += 1) {
    const entries = randomBoard(seed);
    const past = pictureOf(entries.slice(0, 10 + (seed % (STEPS - 10))));
    const replica = replicaOf("c");
    receive(replica, entries);
    const [wanted, before] = [seen(past), seen(replica.picture)];
    const seqs = restoring(replica, past.shown()).map((body) => replica.make(body).entry.operation.seq);
    const restored = seen(replica.picture);
    // Comments that were written later stay.
    for (const [at, { comments }] of restored.entries()) {
      for (const id of comments.keys()) if (!wanted[at]?.comments.has(id)) comments.delete(id);
    }
    assert.deepEqual(restored, wanted, `seed ${seed}`);
    if (seqs.length) replica.make({ kind: "visibility", visible: false, seqs });
    assert.deepEqual(seen(replica.picture), before, `seed ${seed}, undone`);
  }
});

test("where people edit only their own marks, Restore changes only those", () => {
  for (let seed = 0; seed < SEEDS; seed += 3) {
    const entries = randomBoard(seed);
    const past = pictureOf(entries.slice(0, STEPS / 2));
    const replica = replicaOf("c");
    receive(replica, entries);
    const isMine = (site) => !site.startsWith("b");
    // What somebody else has locked or partly rubbed out does not go back.
    const isProtecting = (operation, target) =>
      operation.locked ? replica.picture.get(keyOf(target)) : target.ranges?.length;
    const protectedKeys = entries
      .map(({ operation }) => operation)
      .filter(({ site }) => !isMine(site))
      .flatMap((operation) => (operation.targets ?? []).filter((target) => isProtecting(operation, target)))
      .map(keyOf);
    const isIn = (operation, mine) =>
      mine ? isMine(operation.site) && !protectedKeys.includes(keyOf(operation)) : !isMine(operation.site);
    const part = (picture, mine) =>
      seen({ shown: () => [...picture.shown()].filter(({ operation }) => isIn(operation, mine)) });
    const others = part(replica.picture, false);
    for (const body of restoringAllowed({ replica, isMine, mayChangeOthers: false }, past.shown())) {
      assert.ok((body.targets ?? []).every(({ site }) => isMine(site)));
      replica.make(body);
    }
    const outline = (marks) => marks.map(({ what, at, words }) => JSON.stringify([what, at, words])).sort();
    assert.deepEqual(part(replica.picture, false), others, `seed ${seed}`);
    assert.deepEqual(outline(part(replica.picture, true)), outline(part(past, true)), `seed ${seed}`);
  }
});

test("History shows each revision as it was, wherever it comes from", () => {
  for (let seed = 0; seed < SEEDS; seed += 10) {
    const entries = randomBoard(seed);
    const history = new History(entries);
    const chance = seeded(seed);
    const jumps = Array.from({ length: 10 }, () => Math.floor(chance() * STEPS));
    for (const rev of [...entries.map((_, at) => STEPS - at), ...jumps]) {
      const [{ picture }, wanted] = [history.at(rev), pictureOf(entries.slice(0, rev))];
      assert.deepEqual(
        [seen(picture), picture.digest()],
        [seen(wanted), wanted.digest()],
        `seed ${seed}, revision ${rev}`,
      );
    }
  }
});

const line = { kind: "shape", form: "line", ...STYLE, fill: 0, x0: 0, y0: 0, x1: 5, y1: 5 };

test("going back through History step by step costs linear work", (context) => {
  const replica = replicaOf("a");
  const history = new History(Array.from({ length: 500 }, () => replica.make(line).entry));
  history.at(history.length);
  const added = context.mock.method(Picture.prototype, "add");
  for (let rev = history.length; rev >= 0; rev -= 1) history.at(rev);
  assert.ok(added.mock.callCount() <= history.length);
});

test("History knows which revisions lack pruned marks", () => {
  const replica = replicaOf("a");
  const erase = { kind: "erase", targets: [{ site: replica.identity.site, seq: 2, ranges: [] }] };
  const entries = [line, line, line, erase, line].map((body) => replica.make(body).entry);
  entries[1] = { ...entries[1], operation: { ...idOf(entries[1].operation), lamport: 2, kind: "pruned" } };
  const history = new History(entries);
  assert.deepEqual(
    [0, 1, 2, 3, 4, 5].filter((rev) => history.at(rev).isPartial),
    [2, 3],
  );
});

test("an author knows the sites of earlier visits, and no others", () => {
  const [earlier, later, stranger] = ["1", "1", "2"].map((digit) => new Author(digit.repeat(32)));
  const { site } = earlier.newIdentity();
  assert.notEqual(later.newIdentity().site, site);
  assert.deepEqual([later.owns(site), stranger.owns(site)], [true, false]);
});
