// Shows the notice of `old_browser.html` in a browser that is too old. It leaves the page alone, since parts may work.
// Old browsers must parse this file, so it is a classic script in ES5.
// biome-ignore-all lint/complexity: ES5 has neither arrow functions nor optional chains.
(function () {
  // Of what the pages need, these came last to Safari, Chrome and Firefox.
  var hasCanvas = "OffscreenCanvas" in window;
  var hasColours = "CSS" in window && CSS.supports("color", "color-mix(in oklab, red, blue)");
  var hasSegmenter = "Intl" in window && "Segmenter" in Intl;
  var notice = document.getElementById("old-browser");
  if (notice && !(hasCanvas && hasColours && hasSegmenter)) notice.removeAttribute("hidden");
})();
