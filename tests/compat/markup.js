// Finds the elements and attributes of a template that a browser lacks. Templates are Jinja, so no HTML parser reads them.

import { gapsOf, lineAt } from "./support.js";

const JINJA = /\{#.*?#\}|\{%.*?%\}|\{\{.*?\}\}/gs;
const TAG = /<(?<element>[a-z][a-z0-9]*)(?<attributes>(?:\s(?:"[^"]*"|[^">])*)?)>/g;
const ATTRIBUTE = /(?<name>[a-z-]+)(?:="(?<value>[^"]*)")?/g;

/** @param {string} source @returns {import("./support.js").Gap[]} */
export function markupGaps(source) {
  const html = source.replace(JINJA, (code) => code.replace(/[^\n]/g, " "));
  return [...html.matchAll(TAG)].flatMap((tag) => {
    const element = `html.elements.${tag.groups.element}`;
    const features = [element];
    for (const attribute of tag.groups.attributes.matchAll(ATTRIBUTE)) {
      const { name, value } = attribute.groups;
      features.push(`html.global_attributes.${name}`, `${element}.${name}`);
      features.push(`${element}.${name}.${value}`, `${element}.${name}_${value}`);
    }
    return gapsOf(features, lineAt(html, tag.index));
  });
}
