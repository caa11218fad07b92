// The rival of benchmarks.fanout and benchmarks.liveboard: a relay on Node's ws that batches as our engine does.
// It builds each frame once, and writes once per socket and turn of the event loop. The loop of ws's manual, with one
// send per message and client, is many times slower. The add-on bufferutil gains nothing under these loads.
import { createRequire } from "node:module";
const require = createRequire(process.argv[2] + "/");
const { Sender, WebSocketServer } = require("ws");
const server = new WebSocketServer({ host: "127.0.0.1", port: 0, perMessageDeflate: false, backlog: 1024 }, () => {
  console.log(server.address().port);
});
const sockets = new Set();
const framesBySender = new Map();

function flush() {
  const batches = [...framesBySender].map(([sender, frames]) => ({ sender, bytes: Buffer.concat(frames) }));
  const without = (socket) => Buffer.concat(batches.filter((each) => each.sender !== socket).map((each) => each.bytes));
  const all = without(null);
  for (const socket of sockets) socket.write(framesBySender.has(socket) ? without(socket) : all);
  framesBySender.clear();
}

server.on("connection", (client, { socket }) => {
  sockets.add(socket);
  client.on("close", () => sockets.delete(socket));
  client.on("message", (data, isBinary) => {
    if (framesBySender.size === 0) setImmediate(flush);
    if (!framesBySender.has(socket)) framesBySender.set(socket, []);
    framesBySender.get(socket).push(...Sender.frame(data, { fin: true, opcode: isBinary ? 2 : 1 }));
  });
});
