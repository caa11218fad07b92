// The page at the door: choose a performance, scan tickets or search for guests, and see each decision.

import { confirmed } from "/assets/confirm.js";
import { one, html, write } from "/assets/dom.js";
import { isStorageBlocked, local } from "/assets/storage.js";
import { say } from "../sale/words.js";
import { readCodes } from "./camera.js";
import { Choice } from "./choice.js";
import { GuestSearch, usedAt } from "./guest-search.js";
import { HostLink } from "./host-link.js";
import { forgetOthers, TicketList } from "./ticket-list.js";

/** @typedef {import("./ticket-list.js").Decision} Decision */

const LOOK_MS = 2000;
/** A start page that nobody has touched for this long loads the programme again. */
const START_PAGE_MS = 600_000;

const start = one("#start", HTMLFormElement);
const scan = one("#scan", HTMLElement);
const verdict = one("#verdict", HTMLElement);
const state = one("#state", HTMLElement);
const keeper = one("#keeper", HTMLElement);
const takeOver = one("#take-over", HTMLButtonElement);
const choice = new Choice(local, JSON.parse(start.dataset["slots"] ?? "[]"));
let isPageKept = true;
let showDoor = () => {};
/** The request with earlier scans. It writes to their list, so a door opens after it. */
let sending = Promise.resolve();

class Door {
  #list;
  link;
  /** Scans are decided in turns, so that each verdict belongs to the last ticket. */
  #checking = Promise.resolve();
  /** @type {Set<string>} */
  #waitingCodes = new Set();
  #search;
  #isClosing = false;

  /**
   * @param {number} eventId
   * @param {string} name
   */
  constructor(eventId, name) {
    this.#list = new TicketList(local, eventId);
    this.link = new HostLink(eventId, { device: deviceId(), door: name }, this.#list, () => this.show());
    this.link.onSlot = (slot, asked_at) => choice.update(slot, asked_at);
    this.#search = new GuestSearch(this.#list, this.link, (code, group) => {
      this.check(code, group);
      verdict.scrollIntoView({ block: "center" });
    });
  }

  get untold() {
    return this.#list.known.untold.length;
  }

  /** @type {import("./guest-search.js").Check} */
  check(scanned, group) {
    // A phone that wakes up a day later may read a code before its timers run.
    if (!choice.holds) return void this.close();
    if (this.#waitingCodes.has(scanned)) return;
    this.#waitingCodes.add(scanned);
    this.#checking = this.#checking.then(async () => {
      verdict.dataset.verdict = "";
      verdict.replaceChildren(say("Checking …"));
      try {
        const code = await this.#list.listedCode(scanned);
        if (group) this.#tellGroup(group, await this.link.checkGroup(group.codes, group.wanted));
        else this.#tell(code, await this.link.check(code));
      } catch (error) {
        this.#tell(scanned, { verdict: "busy", door: "", at: null });
        console.warn(error);
      }
      this.#waitingCodes.delete(scanned);
      this.show();
    });
  }

  /** Replaces the last verdict, which the usher would take for that of the code before the camera. */
  tellUnread() {
    if (this.#waitingCodes.size > 0) return;
    const advice = this.link.state === "offline"
      ? say("This phone needs a network for this code. Search for the guest’s name below.")
      : say("Hold it flat and still, or search for the guest’s name below.");
    verdict.dataset.verdict = "unread";
    verdict.replaceChildren(html("span", {}, say("Code not read")), html("small", {}, advice));
  }

  /** Stops scanning and returns to the start page. */
  async close() {
    if (this.#isClosing) return;
    this.#isClosing = true;
    scan.hidden = true;
    await this.#checking;
    await this.link.leave().catch(console.warn);
    location.reload();
  }

  show() {
    if (!choice.holds) return void this.close();
    write(one("#title", HTMLElement), choice.slot?.title ?? "");
    const warnings = { over: say("This performance is over."), early: say("This performance starts in more than 12 hours."), now: "", undated: "" };
    showNote("#untimely", warnings[choice.timing]);
    const { isKeeper, keeperDoor: door } = this.#list.known;
    const offline = door === "" ? say("No network.") : say("No network: send people to “{door}”.", { door });
    const network = {
      online: say("Connected."),
      offline: isKeeper ? say("No network: this phone goes on by itself.") : offline,
      "signed-out": say("You are signed out. Reload this page to sign in."),
      failed: say("This page has failed. Reload it to go on."),
    };
    const inside = say("{n} of {all} are in.", { n: this.#list.inside, all: this.#list.tickets.size });
    const untold = this.untold > 0 ? ` ${say("{n} to be sent.", { n: this.untold })}` : "";
    write(state, `${inside} ${network[this.link.state]}${untold}`);
    const other = this.link.isKeeperSilent
      ? say("“{door}” is offline. A ticket that it admits can be used here again.", { door })
      : say("Only “{door}” can scan without a network.", { door });
    const own = isPageKept && this.#list.isStored
      ? say("This phone can scan without a network.")
      : say("This phone can scan without a network only while this page stays open.");
    write(keeper, isKeeper ? own : other);
    keeper.hidden = this.link.state !== "online" || door === "";
    takeOver.hidden = keeper.hidden || isKeeper;
    void this.#search.show();
  }

  /**
   * @param {string} code
   * @param {Decision} decision
   */
  #tell(code, decision) {
    const isAdmitted = decision.verdict === "admitted";
    const ticket = decision.ticket ?? this.#list.get(code);
    const lines = [html("span", {}, wordsFor(decision))];
    if (ticket?.is_rehearsal) lines.push(html("strong", { class: "door-rehearsal" }, say("Rehearsal: no real ticket")));
    if (ticket?.reduction && isAdmitted) {
      const text = say("{reduction}: ask for proof", { reduction: ticket.reduction });
      lines.push(html("strong", { class: "door-reduction" }, text));
    }
    if (decision.valid_for) lines.push(html("small", {}, decision.valid_for));
    if (ticket) lines.push(html("small", {}, [ticket.label, ticket.holder].filter(Boolean).join(", ")));
    verdict.dataset.verdict = isAdmitted ? "admitted" : "refused";
    verdict.replaceChildren(...lines);
    const admittedPattern = ticket?.reduction ? [80, 80, 80] : 80;
    navigator.vibrate?.(isAdmitted ? admittedPattern : [200, 80, 200]);
  }

  /**
   * @param {import("./guest-search.js").Group} group
   * @param {{admitted: string[], refusal?: Decision}} result
   */
  #tellGroup({ name, codes, wanted }, { admitted, refusal }) {
    const reduction = [...new Set(admitted.flatMap((code) => this.#list.tickets.get(code)?.reduction ?? []))].join(", ");
    const is_rehearsal = codes.some((code) => this.#list.get(code)?.is_rehearsal);
    const [n, ticket] = [admitted.length, { label: "", holder: name, tier: "", reduction, is_rehearsal }];
    this.#tell("", { verdict: "admitted", door: "", at: null, ...refusal, ticket });
    if (!refusal) verdict.firstElementChild?.append(`: ${n}`);
    else if (n > 0) verdict.prepend(html("span", {}, say("Let only {n} of {all} in. The others:", { n, all: wanted })));
  }
}

/** @param {Decision} decision */
function wordsFor({ verdict: said, door, at, reason = "", valid_for }) {
  if (valid_for) return say("Ticket for another performance");
  /** @type {Record<string, string>} */
  const reasons = {
    cancelled: say("This performance is cancelled"),
    dropped: say("This ticket is no longer valid"),
    exchanged: say("This ticket was exchanged. Ask for the new one."),
    refunded: say("This ticket was given back"),
    unpaid: say("Reserved, but unpaid. Send the guest to the box office."),
  };
  const toKeeper = say("Send the guest to “{door}”. This phone cannot check the ticket now.", { door });
  return {
    admitted: say("Let in"),
    used: usedAt({ door, at: at ?? 0 }),
    invalid: reasons[reason] ?? say("Not a valid ticket for this performance"),
    unlisted: say("Not in this phone’s list. Ask the box office."),
    "ask-keeper": door === "" ? say("This phone has no list yet. Connect it to the network.") : toKeeper,
    "signed-out": say("You are signed out. Reload this page to sign in."),
    busy: say("The ticket was not checked. Scan it again."),
  }[said];
}

/**
 * @param {string} selector
 * @param {string} text an empty one hides the element
 */
function showNote(selector, text) {
  const note = one(selector, HTMLElement);
  write(note, text);
  note.hidden = text === "";
}

/** This phone to the others: random, and kept. */
function deviceId() {
  const kept = local.getItem("frontrow:device");
  if (kept !== null) return kept;
  const made = crypto.randomUUID();
  local.setItem("frontrow:device", made);
  return made;
}

/** @param {number} event */
async function open(event) {
  start.hidden = true;
  scan.hidden = false;
  const door = new Door(event, choice.doorName);
  showDoor = () => door.show();
  showDoor();
  setInterval(() => choice.holds || door.close(), LOOK_MS);
  takeOver.addEventListener("click", async () => {
    const text = say("Continue only if the other phone is off. Tickets that it scanned offline could be used again.");
    if (!door.link.isKeeperSilent || (await isSure(takeOver, text))) door.link.takeOver();
  });
  const stop = one("#stop", HTMLButtonElement);
  stop.addEventListener("click", async () => {
    const text = say("This phone needs a network to start scanning again.");
    if (door.link.state === "offline" && !(await isSure(stop, text))) return;
    choice.leave();
    void door.close();
  });
  void door.link.run();
  try {
    await readCodes(one("#camera", HTMLVideoElement), (code) => door.check(code), () => door.tellUnread());
  } catch (error) {
    one("#camera", HTMLVideoElement).hidden = true;
    if (verdict.children.length === 0) verdict.replaceChildren(say("There is no camera. Look for the name below."));
    console.warn(error);
  }
}

/** Sends what this phone admitted offline at other performances, as soon as it can. */
async function sendEarlierScans() {
  for (;;) {
    const unsent = forgetOthers(local, choice.slot?.id);
    const n = unsent.reduce((sum, { count }) => sum + count, 0);
    showNote("#unsent", n > 0 ? say("Earlier scans that are not sent yet: {n}. Keep this page open, with a network.", { n }) : "");
    if (n === 0) return;
    for (const { eventId } of unsent) {
      if (eventId === choice.slot?.id) continue;
      const list = new TicketList(local, eventId);
      const door = list.known.used[list.known.untold[0]?.code ?? ""]?.door ?? say("Door");
      sending = new HostLink(eventId, { device: deviceId(), door }, list, () => {}).leave().catch(console.warn);
      await sending;
    }
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
  }
}

/** Asks for the performance and the name of the door. */
function offer() {
  const [select, name] = [one("select", HTMLSelectElement, start), one("input", HTMLInputElement, start)];
  if (choice.slot) showNote("#ended", say("This phone last scanned for {title}.", { title: choice.slot.title }));
  choice.leave();
  if (select.selectedOptions[0]?.defaultSelected) select.value = String(choice.offered?.id ?? "");
  if (name.value === name.defaultValue) name.value = choice.doorName || name.value;
  // A phone's list cuts a long name off before its date.
  const showSelected = () => showNote("#selected", select.value && (select.selectedOptions[0]?.text ?? ""));
  showSelected();
  let touchedAt = Date.now();
  start.addEventListener("input", () => {
    touchedAt = Date.now();
    showSelected();
  });
  const watch = setInterval(() => {
    if (Date.now() - touchedAt < START_PAGE_MS) return;
    clearInterval(watch);
    location.reload();
  }, LOOK_MS);
  const button = one("button", HTMLButtonElement, start);
  start.addEventListener("submit", async (event) => {
    event.preventDefault();
    clearInterval(watch);
    button.disabled = true;
    const chosen = Number(select.value);
    choice.choose(chosen, name.value.trim() || say("Door"));
    await sending;
    void open(chosen);
  });
  button.disabled = false;
}

async function begin() {
  // A door that forgets its offline scans would admit their tickets again.
  if (isStorageBlocked) return start.prepend(html("p", { role: "alert" }, say("The door must store its scans. Allow cookies and site data for this site, then reload.")));
  // Two tabs would not know of each other's decisions.
  const isAlone = await new Promise((resolve) => {
    if (navigator.locks === undefined) return resolve(false);
    void navigator.locks.request("frontrow-door", { ifAvailable: true }, (lock) => {
      resolve(lock !== null);
      return lock === null ? undefined : new Promise(() => {});
    });
  });
  if (!isAlone) {
    const text = isSecureContext ? say("The door is open in another tab of this browser. Close that one first.") : say("Scanning needs HTTPS: phones give pages no camera without it.");
    return start.prepend(html("p", { role: "alert" }, text));
  }
  forgetOthers(local, choice.slot?.id);
  if (choice.slot && choice.holds) void open(choice.slot.id);
  else offer();
  void sendEarlierScans();
  await keepPage().catch((error) => {
    isPageKept = Boolean(navigator.serviceWorker?.controller);
    showDoor();
    console.warn(error);
  });
}

/** Lets the browser open this page without a network. */
async function keepPage() {
  navigator.serviceWorker.onmessage = () => {
    isPageKept = false;
    showDoor();
  };
  await navigator.serviceWorker.register("/frontrow/door/service-worker.js", { scope: "/frontrow/door" });
  const parts = performance.getEntriesByType("resource").map(({ name }) => name).filter((name) => /\.(js|css|woff2|svg)$/.test(name));
  (await navigator.serviceWorker.ready).active?.postMessage([location.pathname, ...new Set(parts)]);
}

void begin();

/** Asks whether to do what a button says. @param {HTMLElement} button @param {string} words */
function isSure({ textContent: action }, words) {
  return confirmed(action ?? "", words, action ?? "", { cancel: say("Go back") });
}
