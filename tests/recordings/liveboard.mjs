// Prints the recorded run of one of Liveboard's figures: node liveboard.mjs order

import { arrivalsOf, orderFigure } from "../../web/liveboard/article/figures/liveboard-order-run.js";
import { treeFigure } from "../../web/liveboard/article/figures/liveboard-tree-run.js";
import { typeExample, typingFigure } from "../../web/liveboard/article/figures/liveboard-typing-run.js";

const load = (path) => import(`../../web${path}`);
const RUNS = {
  order: async () => (await orderFigure(load))(arrivalsOf([1, 0, 2, 4, 3])),
  typing: async () => typeExample((await typingFigure(load))()).run(),
  tree: async () => (await treeFigure(load))(11, false),
};

console.log(JSON.stringify(await RUNS[process.argv[2]]()));
