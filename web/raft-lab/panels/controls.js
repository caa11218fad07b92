// All that a visitor may do to the live lab, and what is further down: loaded when somebody is about to want it.

import { TabSet } from "/assets/components/tab-set.js";
import { one } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { offerExport } from "../replay/evidence.js";
import { RaftExperiments } from "./experiments.js";
import { API } from "../lab.js";
import { NamedFaults } from "./scenarios.js";
import { NetworkPanel } from "./network-panel.js";
import { NodePanel } from "./node-panel.js";
import { showRules } from "../checks/rules.js";
import { StorePanel } from "./store-panel.js";
import { Ticker } from "./ticker.js";

/** @typedef {import("../model.js").Model} Model */

export class Controls {
  #model;
  #tabs = one("#expert tab-set", TabSet);
  experiments = one("raft-experiments", RaftExperiments);
  #faults = new NamedFaults();
  nodes;
  #network;
  #store = new StorePanel();
  ticker = new Ticker();

  /**
   * @param {Model} model
   * @param {import("../ring/ring.js").RaftRing} ring
   * @param {(error: unknown) => void} showProblem
   */
  constructor(model, ring, showProblem) {
    this.#model = model;
    this.#network = new NetworkPanel(model);
    this.nodes = new NodePanel((id) => {
      ring.chosen = id;
    });
    this.experiments.model = model;
    void requestJson(`${API}/topologies`).then(({ data }) => {
      this.experiments.offer(data);
      this.experiments.show();
    }, showProblem);
    offerExport();
    void showRules(showProblem);
  }

  /** @param {number} id of a node that was pressed in the ring */
  choose(id) {
    this.#tabs.show("nodes");
    this.nodes.choose(id);
  }

  /** Draws the panels. */
  show() {
    this.nodes.show(this.#model);
    this.#network.show();
    this.#store.show(this.#model);
    this.#faults.show(this.#model);
    this.experiments.show();
  }
}
