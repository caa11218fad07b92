// The features that the pages use although one of the oldest browsers lacks them. Each has its reason.
// An exception covers the feature's values and options too. `check.js` refuses an exception that nothing needs.

const POPOVERS = "web/liveboard/page/popovers.js stands in for it.";

/** For a file or a folder, the features that its code uses only behind a test for them. */
export const GUARDED = {
  "web/frontrow/door/door.js": { "api.Navigator.vibrate": "The call is optional." },
  "web/liveboard/editor/pointers.js": { "api.PointerEvent.getCoalescedEvents": "The call is optional." },
  "web/liveboard/": {
    "api.HTMLElement.beforetoggle_event": POPOVERS,
    "api.HTMLElement.hidePopover": POPOVERS,
    "api.HTMLElement.showPopover": POPOVERS,
    "html.elements.button.popovertarget": POPOVERS,
    "html.global_attributes.popover": POPOVERS,
  },
};

const OTHER_DEVICE = "It concerns another kind of device.";
const LOOKS = "The page only looks plainer without it.";
const SPEED = "The page only loads less smoothly without it.";
const SHRINKING = "Firefox chooses the quality itself.";

/** The features that a browser may ignore anywhere. */
export const OPTIONAL = {
  "api.CanvasRenderingContext2D.imageSmoothingQuality": SHRINKING,
  "api.OffscreenCanvasRenderingContext2D.imageSmoothingQuality": SHRINKING,
  "api.createImageBitmap.options_resizeQuality_parameter": SHRINKING,
  "api.Element.contextmenu_event": "A long press opens the board's menu on a touch screen.",
  "api.Element.touchend_event": OTHER_DEVICE,
  "api.Element.touchmove_event": OTHER_DEVICE,
  "api.Element.wheel_event": OTHER_DEVICE,
  "api.HTMLElement.focus.options_preventScroll_parameter": "Android scrolls to the element.",
  "api.Window.beforeunload_event": "An iPad never asks before it leaves a page. The manual says so.",
  "css.properties.-webkit-tap-highlight-color": OTHER_DEVICE,
  "css.properties.-webkit-touch-callout": OTHER_DEVICE,
  "css.properties.cursor": OTHER_DEVICE,
  "css.properties.forced-color-adjust": "Safari has no forced colours.",
  "css.properties.grid-template-rows.subgrid": LOOKS,
  "css.properties.resize": OTHER_DEVICE,
  "css.properties.scrollbar-gutter": LOOKS,
  "css.properties.scrollbar-width": LOOKS,
  "css.properties.text-decoration.dotted": LOOKS,
  "css.properties.text-size-adjust": OTHER_DEVICE,
  "css.properties.text-wrap": LOOKS,
  "css.selectors.-moz-meter-bar": "The other browsers have rules of their own.",
  "css.selectors.-webkit-meter-bar": "Firefox has a rule of its own.",
  "css.selectors.-webkit-meter-optimum-value": "Firefox has a rule of its own.",
  "css.selectors.selection": LOOKS,
  "html.elements.link.blocking": SPEED,
  "html.elements.link.rel.expect": SPEED,
  "html.elements.link.rel.icon": LOOKS,
  "html.elements.link.rel.modulepreload": SPEED,
  "html.elements.meta.name.viewport": OTHER_DEVICE,
  "html.elements.video.playsinline": OTHER_DEVICE,
  "html.global_attributes.autocapitalize": OTHER_DEVICE,
};
