// "Try again" on an error page keeps the whole address: the query names a recording, and the fragment a board's key.

document.querySelector("#try-again a")?.addEventListener("click", (event) => {
  if (!location.search && !location.hash) return;
  event.preventDefault();
  if (location.hash) location.reload();
  else location.replace(location.href);
});
