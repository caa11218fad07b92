// Follows an old address of a section or of a table's row to its new place.

const ROW = "#row.";

function follow() {
  const target = document.getElementById(location.hash.slice(1));
  const link = target?.matches(".manual-moved") ? target.querySelector("a") : null;
  if (link) {
    location.replace(link.href);
    return;
  }
  const search = document.querySelector("form.manual-search");
  if (target || !location.hash.startsWith(ROW) || !(search instanceof HTMLFormElement)) return;
  // A row's anchor is made from the key, command or code that it explains, and the search lists that row first.
  const address = new URL(search.action);
  address.searchParams.set("q", location.hash.slice(ROW.length));
  location.replace(address);
}

follow();
addEventListener("hashchange", follow);
