// Excalidraw's own editor and functions, for the tests to call. esbuild bundles this file.

import {
  Excalidraw,
  exportToCanvas,
  exportToSvg,
  getCommonBounds,
  loadFromBlob,
  serializeAsJSON,
} from "@excalidraw/excalidraw";
import { createElement } from "react";
import { flushSync } from "react-dom";
import { createRoot } from "react-dom/client";
import { randomElements } from "./scenes.js";
import { tracesOf } from "./traces.js";

const holder = document.body.appendChild(document.createElement("div"));
holder.style.cssText = "position: fixed; width: 800px; height: 600px";
const editor = new Promise((excalidrawAPI) => {
  createRoot(holder).render(createElement(Excalidraw, { excalidrawAPI, handleKeyboardGlobally: true }));
});

/** Moves all shapes one pixel and back, so that the editor routes their arrows by its own rules. */
async function nudged(elements) {
  const api = await editor;
  while (api.getAppState().isLoading) await new Promise(requestAnimationFrame);
  const shapes = elements.filter(({ type, boundElements }) => type !== "arrow" && boundElements?.length);
  const selectedElementIds = Object.fromEntries(shapes.map(({ id }) => [id, true]));
  flushSync(() => api.updateScene({ elements, appState: { selectedElementIds } }));
  for (const key of ["ArrowRight", "ArrowLeft"]) {
    const before = api.getSceneElements().find(({ id }) => id === shapes[0].id).x;
    flushSync(() => document.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true })));
    if (api.getSceneElements().find(({ id }) => id === shapes[0].id).x === before) throw new Error("nothing moved");
  }
  return api.getSceneElements();
}

const restored = (text) => loadFromBlob(new Blob([text], { type: "application/json" }), null, null);

window.judge = {
  tracesOf,
  /** A random drawing, as Excalidraw saves it. */
  drawing: async (seed) => serializeAsJSON(await nudged(randomElements(seed)), {}, {}, "local"),
  /** A file after its shapes were moved and moved back. */
  nudged: async (text) => serializeAsJSON(await nudged((await restored(text)).elements), {}, {}, "local"),
  bounds: async (text) => getCommonBounds((await restored(text)).elements.filter(({ isDeleted }) => !isDeleted)),
  /** Excalidraw's PNG export of a file, as a data URL. */
  async picture(text) {
    const { elements, files, appState } = await restored(text);
    return (
      await exportToCanvas({ elements: elements.filter(({ isDeleted }) => !isDeleted), files, appState })
    ).toDataURL();
  },
  /** Pastes a text into the empty editor. Returns its elements and files. */
  async paste(text) {
    const api = await editor;
    while (api.getAppState().isLoading) await new Promise(requestAnimationFrame);
    flushSync(() => api.resetScene());
    holder.querySelector(".excalidraw").focus();
    document.dispatchEvent(new PointerEvent("pointermove", { clientX: 500, clientY: 400 }));
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", text);
    document.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
    while (!api.getSceneElements().length) await new Promise(requestAnimationFrame);
    return { elements: api.getSceneElements(), files: api.getFiles() };
  },
  /** The elements that Excalidraw makes of a file, and its picture of them. */
  async open(text) {
    const { elements, files } = await restored(text);
    const svg = await exportToSvg({ elements, files, appState: { exportBackground: false }, skipInliningFonts: true });
    return { elements, svg: svg.outerHTML };
  },
};
