import assert from "node:assert/strict";
import { test } from "node:test";

import { seeded } from "../../web/assets/random.js";
import { fatesOf, REDIS, START, seatPlaces, standingRoom } from "../../web/frontrow/crowd.js";
import { cleaned, sampleAt, slowdown, slowdownWords, verdictTimes } from "../../web/frontrow/timeline.js";

const RUN = [
  { t_ms: 0, waiting: 10, booked: 0, rejected: 0 },
  { t_ms: 2, waiting: 9, booked: 1, rejected: 0 },
  { t_ms: 4, waiting: 5, booked: 1, rejected: 4 },
  { t_ms: 8, waiting: 0, booked: 1, rejected: 9 },
];

test("a timeline begins at the gun with everybody waiting, whatever was recorded", () => {
  assert.deepEqual(cleaned(undefined, 7), [{ t_ms: 0, waiting: 7, holding: 0, booked: 0, rejected: 0, passed_redis: 0, stopped_at_redis: 0, stopped_at_postgres: 0 }]);
  const points = cleaned([{ t_ms: 5, booked: 1, rejected: 6 }, null, { t_ms: "x" }, { t_ms: 3, waiting: 7 }], 7);
  assert.deepEqual(points.map(({ t_ms }) => t_ms), [0, 3, 5]);
});

test("at every moment all buyers are somewhere, and no count goes back", () => {
  const points = cleaned(RUN, 10);
  let before = { booked: 0, rejected: 0 };
  for (let t_ms = -1; t_ms < 12; t_ms += 0.1) {
    const now = sampleAt(points, t_ms);
    assert.equal(now.waiting + (now.holding ?? 0) + now.booked + now.rejected, 10);
    assert.ok(now.booked >= before.booked && now.rejected >= before.rejected, `at ${t_ms}`);
    before = now;
  }
  assert.deepEqual([before.booked, before.rejected], [1, 9]);
});

test("each verdict has its moment, in order, inside the step that recorded it", () => {
  const points = cleaned(RUN, 10);
  assert.deepEqual([...verdictTimes(points, "booked")], [2]);
  const rejected = [...verdictTimes(points, "rejected")];
  assert.equal(rejected.length, 9);
  assert.deepEqual(rejected, rejected.toSorted((a, b) => a - b));
  assert.equal(rejected[3], 4);
  assert.equal(rejected[8], 8);
});

test("what is drawn agrees with the counts at every moment", () => {
  const points = cleaned(RUN, 10);
  const times = verdictTimes(points, "rejected");
  for (let t_ms = 0; t_ms < 9; t_ms += 0.25) {
    assert.equal(times.filter((at) => at <= t_ms).length, sampleAt(points, t_ms).rejected, `at ${t_ms}`);
  }
});

test("a run is slowed down to be seen, and said to be", () => {
  assert.equal(slowdown(5), 600);
  assert.equal(slowdown(4000), 1);
  assert.equal(slowdown(60_000), 1);
  assert.equal(slowdown(0), 1);
  assert.equal(slowdownWords(600), "shown 600× slower");
  assert.equal(slowdownWords(1), "shown as fast as it happened");
});

test("every buyer has room at the start and between two walls, on any canvas", () => {
  for (const buyers of [1, 3, 40, 150, 500, 1000, 20_000]) {
    for (const [width, height] of [[1248, 380], [290, 140], [330, 260], [560, 140]]) {
      const { start, heap } = standingRoom(buyers, width, height, seeded(1));
      assert.deepEqual([start.length, heap.length], [buyers, buyers], `${buyers} on ${width}`);
      assert.ok(heap.every(({ x, y }) => x < 0 && x > (START - REDIS) * width - 5 && Math.abs(y) < height / 2));
    }
  }
});

test("each dot stops at the layer that the run counted, and one without an answer gets none", () => {
  const timeline = [
    { t_ms: 2, booked: 0, passed_redis: 5, stopped_at_redis: 1, stopped_at_postgres: 0 },
    { t_ms: 9, booked: 1, passed_redis: 6, stopped_at_redis: 3, stopped_at_postgres: 4 },
  ];
  const fates = fatesOf(cleaned(timeline, 10), 10);
  const ends = {};
  for (const { layer, seat, verdict_ms } of fates) {
    const end = seat >= 0 ? "seated" : `${verdict_ms === Infinity ? "waits" : "stopped"} at ${layer}`;
    ends[end] = (ends[end] ?? 0) + 1;
  }
  assert.deepEqual(ends, { seated: 1, "stopped at redis": 3, "stopped at postgres": 4, "waits at postgres": 1, "waits at start": 1 });
  assert.ok(fates.every(({ redis_ms, verdict_ms }) => redis_ms <= verdict_ms));
});

test("a large crowd keeps its winners and its proportions with fewer dots", () => {
  const fates = fatesOf(cleaned([{ t_ms: 9, booked: 7, passed_redis: 20_000, stopped_at_redis: 80_000, stopped_at_postgres: 19_993 }], 100_000), 100_000);
  assert.equal(fates.filter(({ seat }) => seat >= 0).length, 7);
  assert.equal(fates.filter(({ layer }) => layer === "redis").length, 4000);
  assert.ok(fates.length <= 5007 && fates.every(({ place }) => place < fates.length));
});

test("all seats fit into their box", () => {
  for (const seats of [1, 5, 40, 999, 1000]) {
    const { x, y, size } = seatPlaces(seats, 300, 80);
    assert.ok(size > 1, `${seats} seats of ${size}`);
    for (let seat = 0; seat < seats; seat += 1) {
      assert.ok(x[seat] - size / 2 >= -0.5 && x[seat] + size / 2 <= 300.5 && y[seat] + size / 2 <= 80.5 && y[seat] - size / 2 >= -0.5);
    }
  }
});
