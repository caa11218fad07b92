// Downloads and verifies certificates.

import { explain } from "/assets/fetch.js";
import { byId, fieldById } from "../page/elements.js";
import { askBoard } from "../page/address.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */

/** @param {EditorState} editor */
export function certificates(editor) {
  const fetched = async () => (await askBoard(editor.board, "/certificate", { timeout_ms: 60_000 })).data;
  const note = (/** @type {string} */ words) => (byId("certificate-note").textContent = words);
  /** @param {() => Promise<string>} work what it comes to, in words */
  const run = async (work) => {
    note("…");
    note(await work().catch((error) => (error instanceof Error && error.name === "CertificateError" ? `Verification failed: ${error.message}` : explain(error).headline)));
  };
  byId("certificate-save").addEventListener("click", () => void run(async () => {
    const [certificate, { fileNameOf, save }] = await Promise.all([fetched(), import("../page/files.js")]);
    save(new Blob([JSON.stringify(certificate)], { type: "application/json" }), `${fileNameOf(editor.board)}-revision-${certificate.rev}.json`);
    return `${certificate.operations.length} operations, to revision ${certificate.rev}.`;
  }));
  byId("certificate-check").addEventListener("click", () => void run(async () => check(await fetched(), editor)));
  byId("certificate-file").addEventListener("click", () => {
    const field = fieldById("file");
    field.accept = ".json,application/json";
    field.multiple = false;
    field.value = "";
    field.onchange = () => void run(async () => check(JSON.parse((await field.files?.[0]?.text()) ?? ""), null));
    field.click();
  });
}

/** @param {any} certificate @param {EditorState | null} editor the board that it should be of, if it is this one's */
async function check(certificate, editor) {
  const { verifyCertificate } = await import("../client/certificate.js");
  const found = await verifyCertificate(certificate);
  const signed = found.signature === "valid" ? "the signature is valid" : "this browser cannot check the signature";
  const replica = editor?.board.replica;
  const here = replica?.rev === found.rev ? ` Its digest is ${replica.saved.digest === found.digest ? "this page’s" : "not this page’s"}.` : "";
  return `Verified: ${found.rev} revisions by ${found.sites} sites; digest and root match, and ${signed}.${here}`;
}
