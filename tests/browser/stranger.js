// Runs in each page before its own scripts. It collects the links, and chooses the button that a stranger presses next.

(() => {
  /** Of the buttons that look alike, such as the rows of a table, only so many are pressed. */
  const ALIKE_MAX = 2;
  const links = new Set();
  /** Each pressed button, and its kind at that time. */
  const pressed = new Map();
  /** The round in which each button was first seen. What a press reveals is pressed first. */
  const rounds = new Map();
  let [round, requests] = [0, 0];

  const send = fetch;
  window.fetch = (...given) => {
    requests += 1;
    return send(...given).finally(() => (requests -= 1));
  };
  // The page stays, and the place that a button leads to is visited later.
  navigation.addEventListener("navigate", (event) => {
    if (event.destination.sameDocument || event.downloadRequest !== null) return;
    if (!event.formData) links.add(event.destination.url);
    event.preventDefault();
  });

  const isShown = (each) => each.checkVisibility({ visibilityProperty: true }) && !each.closest("[inert]");
  const nameOf = (each) => (each.ariaLabel ?? each.textContent).trim().replace(/\s+/g, " ").slice(0, 60);
  const kindOf = (each) => {
    const name = each.matches("summary, td *, svg *, [aria-pressed]")
      ? each.tagName
      : nameOf(each).replace(/\d/g, "").slice(0, 12);
    return each.id || `${each.closest("dialog, aside, figure, #expert")?.id} ${name}`;
  };
  const isDue = (each) => {
    if (pressed.has(each) || each.matches(":disabled, [aria-disabled=true], [open] > summary")) return false;
    // The overview has the same header and the same cards as the other pages.
    if (location.pathname !== "/" && each.closest("theme-switch, proof-card")) return false;
    const kind = kindOf(each);
    return [...pressed.values()].filter((other) => other === kind).length < ALIKE_MAX;
  };
  const hidesOthers = (each) => each.role === "tab" || /^(Close|Cancel)/.test(nameOf(each));

  window.stranger = {
    links: () => [...links],
    async answered() {
      do await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
      while (requests > 0);
    },
    hasFocus: () => !document.activeElement.matches("body, :disabled") && isShown(document.activeElement),

    /** Focuses the next button. Returns its name and the key to press, or null at the end. */
    next() {
      for (const link of document.querySelectorAll("a[href]"))
        if (isShown(link)) links.add(new URL(link.getAttribute("href"), location).href);
      const dialog = document.activeElement.closest("dialog:modal") ?? document.querySelector("dialog:modal");
      const all = [...(dialog ?? document).querySelectorAll("button, summary, [role=button][tabindex]")].filter(isDue);
      const shown = all.filter(isShown);
      round += 1;
      for (const each of shown) if (!rounds.has(each)) rounds.set(each, round);
      const [button] = shown.sort(
        (one, other) => rounds.get(other) - rounds.get(one) || hidesOthers(one) - hidesOthers(other),
      );
      if (button) {
        pressed.set(button, kindOf(button));
        button.focus();
        return [nameOf(button), "Enter"];
      }
      if (dialog) return ["Escape in a dialog", "Escape"];
      // A menu closes after each choice.
      const menus = all.flatMap((each) => (rounds.has(each) && each.closest("[popover]:not(:popover-open)")) || []);
      const opener = [...document.querySelectorAll("[popovertarget]")].find(
        (each) => isShown(each) && menus.includes(each.popoverTargetElement),
      );
      opener?.focus();
      return opener ? [nameOf(opener), "Enter"] : null;
    },
  };
})();
