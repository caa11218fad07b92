// Checks the scripts, styles and templates of all pages against the oldest supported browsers: `npm run browsers`.
// `npm run browsers -- FOLDER` checks the pages in another folder, which needs a copy of both `tsconfig.json` files.

import { readdirSync, readFileSync } from "node:fs";
import { extname, join, relative, resolve } from "node:path";
import { API } from "typescript/sync";
import { apiGaps } from "./apis.js";
import { GUARDED, OPTIONAL } from "./exceptions.js";
import { markupGaps } from "./markup.js";
import { styleGaps } from "./styles.js";
import { MANUAL } from "./support.js";
import { awaitGaps, syntaxGaps } from "./syntax.js";

/** @typedef {import("./support.js").Gap & { path: string }} Finding */
/** @typedef {{ feature: string, path: string }} Exception */

const FOLDERS = ["web", "examples"];
const EXCEPTIONS = "tests/compat/exceptions.js";

/** @param {string} root @returns {Finding[]} */
function findings(root) {
  const typescript = new API({ cwd: root });
  try {
    const settings = join(root, "tests/compat/tsconfig.json");
    const project = typescript.createSnapshot({ openProjects: [settings] }).getConfiguredProject(settings);
    return pageFiles(root).flatMap((file) => {
      const path = relative(root, file);
      return gapsIn(file, project).map((gap) => ({ ...gap, path }));
    });
  } finally {
    typescript.close();
  }
}

/** @param {string} root @returns {string[]} */
function pageFiles(root) {
  return FOLDERS.flatMap((folder) => {
    const names = readdirSync(join(root, folder), { recursive: true });
    return names.filter((name) => /\.(js|css|html)$/.test(name)).map((name) => join(root, folder, name));
  });
}

/** @param {string} file @param {import("typescript/sync").Project} project */
function gapsIn(file, project) {
  const source = readFileSync(file, "utf8");
  if (extname(file) === ".css") return styleGaps(source);
  if (extname(file) === ".html") return markupGaps(source);
  return [
    ...syntaxGaps(source),
    ...awaitGaps(source),
    ...apiGaps(project.program.getSourceFile(file), project.checker),
  ];
}

/** @returns {Exception[]} */
function exceptions() {
  const all = Object.keys(OPTIONAL).map((feature) => ({ feature, path: "" }));
  for (const [path, features] of Object.entries(GUARDED)) {
    all.push(...Object.keys(features).map((feature) => ({ feature, path })));
  }
  return all;
}

/** @param {Exception} exception @param {Finding} finding */
function covers(exception, finding) {
  return finding.path.startsWith(exception.path) && `${finding.feature}.`.startsWith(`${exception.feature}.`);
}

/** @param {Finding} finding */
function sentence(finding) {
  const browsers = finding.browsers.map((browser) => `${browser.name} ${browser.version}`);
  return `${finding.path}:${finding.line}: ${finding.feature} is missing in ${browsers.join(", ")}`;
}

const found = findings(resolve(process.argv[2] ?? "."));
const named = exceptions();
const faults = found.filter((finding) => !named.some((exception) => covers(exception, finding)));
const needless = named.filter((exception) => !found.some((finding) => covers(exception, finding)));
for (const line of new Set(faults.map(sentence))) console.log(line);
for (const exception of needless) console.log(`${EXCEPTIONS}: nothing needs ${exception.feature} there. Remove it.`);
if (faults.length > 0) {
  console.log(`Use what the browsers of ${MANUAL} have, or test for the feature and name it in ${EXCEPTIONS}.`);
}
process.exitCode = faults.length + needless.length > 0 ? 1 : 0;
