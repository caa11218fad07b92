// The list of the gateway's latest requests has two sources, and loses a row of neither.

import assert from "node:assert/strict";
import { test } from "node:test";

import { merged, requestsOf } from "../../web/gateway/status.js";

const requests = (...times) => requestsOf(times.map((at) => ({ request_id: "the-clients-own-id", at })));

test("older statistics keep the stream's newer rows, and each request stands once", () => {
  const times = merged(requests(3, 4), requests(1, 2, 3)).map(({ at }) => at);
  assert.deepEqual(times, [4, 3, 2, 1]);
});
