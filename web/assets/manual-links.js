// A plugin's reason may name a section of the manual, such as /-/manual/plugins/mounted-apps#libraries-for-asyncio.

const SECTION = /(\/-\/manual(?:\/[a-z-]+)+(?:#[a-z0-9-]+)?)/;
const MANUAL = /^\/-\/manual/;

/**
 * Writes the text, and links each address of the manual in it. The header's link has the manual's place on this site.
 * An unchanged text stays as it is, so that its link keeps the focus.
 * @param {HTMLElement} element
 * @param {string} text
 */
export function writeWithManualLinks(element, text) {
  if (element.dataset.written === text) return;
  element.dataset.written = text;
  const manual = document.querySelector(".site-nav a[data-manual]")?.getAttribute("href");
  const parts = text.split(SECTION).map((part, index) => {
    const isAddress = index % 2 === 1;
    if (!isAddress || !manual) return part;
    const link = document.createElement("a");
    link.href = part.replace(MANUAL, manual);
    link.textContent = part;
    return link;
  });
  element.replaceChildren(...parts);
}
