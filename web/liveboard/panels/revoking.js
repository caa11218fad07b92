// Asks the owner before links are revoked, and says who must get a new one.

import { html } from "/assets/dom.js";
import { LINKS } from "../client/my_boards.js";
import { confirmed } from "/assets/confirm.js";

/** @typedef {typeof LINKS[number]} Link */

const WHO_NEEDS = {
  owner: "Open the new owner link on your other devices, and send it to the other owners who should stay.",
  edit: "Send the new edit link to everybody who should still edit.",
  view: "Send the new view link to everybody who should still view.",
};
const EMBEDDED = "Sites that embed the board need the new HTML.";

/**
 * Whoever has a link has seen the weaker links too, so those are renewed with it.
 * @param {any} about the room, as its route describes it @param {Link} link
 * @returns {Promise<Link[]>} the links to renew, the most powerful first; none if the owner cancels
 */
export async function askToRevoke(about, link) {
  const links = LINKS.slice(LINKS.indexOf(link));
  const weaker = links.slice(1);
  const outcome = html("p", { class: "small", id: "renew-outcome" }, consequences(about, links));
  const seen = weaker.length ? ` Whoever has it could also see ${named(weaker)}, which Liveboard renews too.` : "";
  const words = `The current ${link} link stops working at once, for everybody who uses it.${seen}`;
  const isConfirmed = await confirmed(`Revoke the ${link} link?`, words, "Revoke and renew", { more: [outcome] });
  return isConfirmed ? links : [];
}

/** @param {any} about @param {Link[]} links that were renewed */
export function afterRevoking(about, links) {
  const old = named(links, "old ").replace("the", "The");
  return `${old} no longer ${links.length === 1 ? "works" : "work"}. ${consequences(about, links)}`;
}

/** Who needs a new link, and what the holders of the old one can still do. @param {any} about @param {Link[]} links */
function consequences(about, links) {
  const sentences = links.map((link) => WHO_NEEDS[link]);
  if (document.querySelector("[data-embeddable]")) sentences.push(EMBEDDED);
  if (about.access === "open") {
    const known = about.has_password ? "its address and its password" : "its address";
    sentences.push(`This board is public, so anybody who knows ${known} can still edit it without a link.`);
  }
  return sentences.join(" ");
}

/** @param {Link[]} links @param {string} [adjective] with a space after it */
function named(links, adjective = "") {
  return new Intl.ListFormat("en").format(links.map((link) => `the ${adjective}${link} link`));
}
