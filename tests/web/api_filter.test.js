// The filter of the API page.

import assert from "node:assert/strict";
import { test } from "node:test";

import { matches } from "../../web/docs/filter.js";

const OPERATION = { method: "POST", path: "/api/keys/{name}/budget", summary: "Set the `usd_max` of a key" };
const FOUND = [
  "",
  "  post ",
  "BUDGET keys",
  "usd_max of",
  "gateway",
  "{name}",
  "/api/keys/ada/budget",
  "POST https://example.org/api/keys/ada/budget?x=1",
];
const NOT_FOUND = ["get", "post teams", "/api/keys/ada", "/api/teams/ada/budget", ".*", "(", "\\"];

test("every word must fit the method, the path, the summary or the system", () => {
  for (const filter of FOUND) assert.ok(matches(OPERATION, "Gateway", filter), filter);
  for (const filter of NOT_FOUND) assert.ok(!matches(OPERATION, "Gateway", filter), filter);
});
