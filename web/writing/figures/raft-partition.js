// A leader that the reader cuts off, and a second leader on the other side.

import { playLogs } from "./raft-logs.js";

/** @param {import("./figure.js").Figure} figure */
export default (figure) => playLogs(figure, "/api/raft/figures/partition");
