// The figure of a walk down two hash trees to their first difference.

import { one, write } from "/assets/dom.js";
import { fromPlugin } from "/assets/from-plugin.js";
import { treeFigure } from "./liveboard-tree-run.js";

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  const { root } = figure;
  const run = await treeFigure(fromPlugin);
  const [slider, missing] = ["range", "checkbox"].map((type) => one(`[type=${type}]`, HTMLInputElement, root));
  root.addEventListener("input", () => {
    const { damaged, levels, narration } = run(slider?.valueAsNumber ?? 1, missing?.checked ?? false);
    const nodes = root.querySelectorAll(".tree .node");
    levels.flat().forEach(({ differs, isOnPath, round }, at) => {
      // The tree is drawn from the leaves up, so that a node covers the ends of its children's edges.
      const node = nodes[nodes.length - 1 - at];
      if (!node) return;
      node.toggleAttribute("data-differs", differs);
      node.toggleAttribute("data-on-path", isOnPath);
      write(one("text", SVGElement, node), round ? String(round) : "");
    });
    write(one("[data-value]", HTMLElement, root), String(damaged));
    write(one(".narration", HTMLElement, root), narration);
    figure.showLive();
  });
}
