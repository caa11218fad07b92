// Plays the given seeds, several at a time. Lines of JSON on stdout and stdin talk to runner.py.

import "./browser.js";
import { createInterface } from "node:readline";
import { Episodes } from "./episodes.js";
import { Story } from "./story.js";

const AT_ONCE = 16;
const Kind = { compaction: Story, identity: Episodes }[process.argv[3]];
const seeds = process.argv.slice(4).map(Number);
const [waiting, faults, counts] = [new Map(), [], {}];
let asked = 0;

createInterface({ input: process.stdin }).on("line", (line) => {
  const reply = JSON.parse(line);
  waiting.get(reply.id)(reply);
  waiting.delete(reply.id);
});

function compact(room, isLater) {
  asked += 1;
  process.stdout.write(`${JSON.stringify({ id: asked, room, is_later: isLater })}\n`);
  return new Promise((resolve) => waiting.set(asked, resolve));
}

async function work() {
  while (seeds.length) {
    const seed = seeds.shift();
    const story = new Kind(seed, compact, counts);
    await story.play().catch((error) => {
      faults.push(`seed ${seed}: ${error.code === "ERR_ASSERTION" ? error.message : error.stack}`);
      console.error(`${faults.at(-1)}\n  after ${story.steps.join(", ")}\n`);
    });
    if (seed % 500 === 499) console.error(`played seed ${seed}`);
  }
}

await Promise.all(Array.from({ length: AT_ONCE }, work));
process.stdout.write(`${JSON.stringify({ faults, counts })}\n`, () => process.exit());
