// A write whose messages the reader delivers one by one.

import { playLogs } from "./raft-logs.js";

/** @param {import("./figure.js").Figure} figure */
export default (figure) => playLogs(figure, "/api/raft/figures/commit");
