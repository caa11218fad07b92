// Reads a board as the page does. Arguments: the files of its certificate and of its export. Prints one JSON object.

import { readFileSync } from "node:fs";

import { exportBoard, importBoard } from "../../web/liveboard/client/board_file.js";
import { fromHex } from "../../web/liveboard/core/bytes.js";
import { entryOf } from "../../web/liveboard/core/opset.js";
import { Picture } from "../../web/liveboard/core/picture.js";
import { pollsFromFile } from "../../web/liveboard/meeting/results.js";
import { pollOf, pollsOf, threadsOf, timerOf } from "../../web/liveboard/meeting/state.js";

const [certificate, exported] = process.argv.slice(2).map((file) => readFileSync(file, "utf8"));
const picture = new Picture();
for (const { whole, bytes } of JSON.parse(certificate).operations) {
  picture.add(entryOf(fromHex(whole ?? bytes)).operation);
}
const { bodies, skipped, images } = importBoard(exported);
const { polls, marks } = JSON.parse(exported);
const votes = pollsFromFile(polls, marks, { picture: new Picture(), identity: { site: "0".repeat(16) }, seq: 0 });
const result = {
  marks: exportBoard(picture, { title: "", rev: 0, digest: "" }).marks,
  meeting: { threads: threadsOf(picture), poll: pollOf(picture), polls: pollsOf(picture), timer: timerOf(picture, 0) },
  imported: { marks: bodies, skipped, images: images.map((image) => image.sha256) },
  // An imported vote gets a random id.
  votes: votes.map((body) => JSON.stringify(body).replace(/(id|poll)\\":\\"\w+/, "$1")),
};
console.log(JSON.stringify(result, plain));

/** Turns maps into lists. Leaves out the typed array that a line with bends has beside its `set.points`. */
function plain(_, value) {
  if (ArrayBuffer.isView(value)) return undefined;
  return value instanceof Map ? [...value] : value;
}
