// The page /gateway: one stream, from the real or the demo gateway, feeds lanes, figures, lists and the proof.

import "./proof/cache-proof.js";
import { EventLog } from "/assets/components/event-log.js";
import { LiveNumber } from "/assets/components/live-number.js";
import { PercentileStrip } from "/assets/components/percentile-strip.js";
import { ProblemNote } from "/assets/components/problem-note.js";
import { one as element, write } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { counted } from "/assets/format.js";
import { Stream } from "/assets/stream.js";
import { retryImport, wanted } from "/assets/wanted.js";
import "./groups.js";
import { LanePicture } from "./traffic/lane-picture.js";
import { GatewayProof } from "./proof/proof.js";
import { RequestList, ROWS_MAX } from "./traffic/request-list.js";
import { API } from "./source.js";
import { isOfProof, merged, normal, Pace, requestsOf, stepsOf, Tries } from "./status.js";
import { TargetList } from "./traffic/target-list.js";
import { bytes, linkWords, money, STATE_WORDS } from "./words.js";

/** For so long the proof's providers keep the lanes after it. */
const PROOF_LINGERS_MS = 8000;

const stage = element(".stage", HTMLElement);
const picture = element("lane-picture", LanePicture);
const problems = element("main problem-note", ProblemNote);
/** Null where the demo is off. */
const proof = document.querySelector("gateway-proof") === null ? null : element("gateway-proof", GatewayProof);
const targets = new TargetList(element(".targets", HTMLElement), (rows) => {
  picture.rows = rows;
});
const requests = new RequestList(element("#request-list", HTMLElement));
const moves = element("event-log", EventLog);

/** @type {Map<string, import("./status.js").BreakerState>} the breakers' states as last heard */
const breakers = new Map();
/** @type {import("./status.js").GatewayRequest[]} newest first */
let latest = [];
/** Whether requests may have finished while the stream was not there. */
let isBehind = true;
const tries = new Tries();
let pace = new Pace();
/** @type {import("./source.js").Source} */
let source = "real";
let proofSeen_ms = -Infinity;
/** @type {number | null} */
let proofRequests = null;
/** @type {import("./status.js").Status | null} of the real gateway */
let lastStatus = null;
/** @type {typeof import("./below.js") | null} null until somebody gets near to it */
let below = null;

element("[data-base]", HTMLElement).textContent = `${location.origin}/v1`;
if (proof !== null) {
  proof.problems = problems;
  proof.enabled = true;
  proof.addEventListener("proving", () => {
    watch("demo");
    proofSeen_ms = performance.now();
    proof.scrollIntoView({ block: "start" });
  });
  const sources = element("[data-sources]", HTMLFieldSetElement);
  sources.disabled = false;
  sources.addEventListener("change", () => watch(element("[name=source]:checked", HTMLInputElement).value === "demo" ? "demo" : "real"));
  document.addEventListener("using", (event) => {
    proofSeen_ms = -Infinity;
    watch(/** @type {CustomEvent} */ (event).detail);
  });
}

let stream = new Stream(`${API[source]}/events`, { onEvent: heard, onState: showLink });
setInterval(() => showLink(stream.state), 1000);

void wanted([...document.querySelectorAll(".break, budget-proof, gateway-playground, #client-code")].filter((part) => part instanceof HTMLElement)).then(async () => {
  below = await retryImport(() => import("./below.js"));
  below.enable(problems.isPluginUp);
  if (lastStatus !== null) below.show(lastStatus);
});

problems.watchPlugin("gateway", "The gateway", (isBack) => {
  if (proof !== null) proof.enabled = problems.isPluginUp;
  below?.enable(problems.isPluginUp);
  if (isBack) stream.retryNow();
});

/** @param {import("./source.js").Source} chosen the gateway that lanes, figures and lists show from now on */
function watch(chosen) {
  if (chosen === source) return;
  source = chosen;
  element(`[name=source][value=${source}]`, HTMLInputElement).checked = true;
  stream.close();
  breakers.clear();
  pace = new Pace();
  proofRequests = null;
  showRequests([]);
  isBehind = true;
  stream = new Stream(`${API[source]}/events`, { onEvent: heard, onState: showLink });
}

/** @param {import("/assets/sse.js").ServerEvent} event */
function heard({ type, data }) {
  if (type === "stats") showStatus(normal(JSON.parse(data)));
  // From its first figures on, the stream reports every request.
  if (type === "stats" && isBehind) void catchUp();
  if (type === "requests") showRequests(merged(requestsOf(JSON.parse(data)), latest));
  if (type === "steps") {
    const steps = stepsOf(JSON.parse(data));
    picture.hear(steps);
    tries.hear(steps);
    proof?.hear(steps);
  }
}

/** @param {import("./status.js").Status} status */
function showStatus(status) {
  const measured_at = status.at;
  const { hit_rate, error_rate, total, in_flight, saved_tokens, saved_usd, latency, isRecent } = status.demos ?? status;
  const whose = status.demos ? "Demo traffic of all visitors" : source === "demo" ? "Your demo" : "Traffic at /v1";
  const made = status.demos || source === "demo" ? " Providers and prices are simulated." : "";
  write(element("#figures-source", HTMLElement), `${whose}, since the start.${isRecent ? " Latencies are of the last minute." : ""}${made}`);
  for (const id of ["#in-flight", "#error-rate"]) element(id, HTMLElement).hidden = in_flight === null;
  element("#money-saved", HTMLElement).hidden = saved_usd === null;
  const figures = /** @type {[string, number | string | null][]} */ ([
    ["hit-rate", hit_rate === null ? null : hit_rate * 100],
    ["requests-per-s", pace.perSecond(status.at, total)],
    ["error-rate", error_rate === null ? null : error_rate * 100],
    ["in-flight", in_flight],
    ["tokens-saved", saved_tokens],
    ["money-saved", saved_usd === null ? null : money(saved_usd)],
  ]);
  for (const [id, value] of figures) element(`#${id}`, LiveNumber).update({ value, measured_at });
  element("#latency", PercentileStrip).rows = [
    { label: "Hit", tone: "alive", percentiles: latency.hit },
    { label: "Miss", tone: "quiet", percentiles: latency.miss },
    { label: "Bypass", tone: "quiet", percentiles: latency.bypass },
    { label: "First token", tone: "quiet", percentiles: latency.first_token },
  ];
  element("[data-cache]", HTMLElement).textContent = status.cache === null ? "" : `${counted(status.cache.entries, "answer")}, ${bytes(status.cache.bytes)}`;
  showTargets(status.targets);
  if (source !== "real") return;
  lastStatus = status;
  below?.show(status);
}

/** @param {readonly import("./status.js").Target[]} all */
function showTargets(all) {
  const ofProof = all.filter(isOfProof).reduce((sum, target) => sum + target.requests, 0);
  if (proofRequests !== null && ofProof !== proofRequests) proofSeen_ms = performance.now();
  proofRequests = ofProof;
  const isProving = source === "demo" && performance.now() - proofSeen_ms < PROOF_LINGERS_MS;
  const shown = all.filter((target) => isProving === isOfProof(target));
  targets.show(shown);
  element("[data-no-targets]", HTMLElement).hidden = shown.length > 0;
  for (const target of all) noteBreaker(target);
}

/** @param {import("./status.js").GatewayRequest[]} all newest first */
function showRequests(all) {
  latest = all.slice(0, ROWS_MAX);
  requests.show(latest, (id) => tries.of(id));
  element("#no-requests", HTMLElement).hidden = latest.length > 0;
}

/** Fills in what happened while nothing was heard. */
async function catchUp() {
  isBehind = false;
  try {
    const asked = source;
    const { data } = await requestJson(`${API[asked]}/stats`);
    if (asked === source) showRequests(merged(latest, normal(data).latest));
  } catch {
    isBehind = true;
  }
}

/** @param {import("./status.js").Target} target */
function noteBreaker({ id, breaker, last_failure }) {
  const before = breakers.get(id);
  breakers.set(id, breaker);
  if (before === undefined || before === breaker) return;
  const why = breaker === "open" && last_failure !== "" ? ` (${last_failure.replaceAll("_", " ")})` : "";
  moves.add({ text: `${id}: ${STATE_WORDS[before]} → ${STATE_WORDS[breaker]}${why}` });
}

/** @param {import("/assets/stream.js").StreamState} state */
function showLink(state) {
  if (state.name !== "live") isBehind = true;
  if (stage.dataset.link !== state.name && !["live", "stale"].includes(state.name)) picture.clear();
  stage.dataset.link = state.name;
  const words = linkWords(state, Date.now());
  const phase = element("#phase", HTMLElement);
  write(phase, words);
}
