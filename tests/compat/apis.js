// Finds the globals, members, options and events of a script that a browser lacks.
// TypeScript says what each name refers to, so `list.at` is Array's method and `point.at` is the script's own.

import { SyntaxKind } from "typescript/ast";
import { TypeFlags } from "typescript/sync";
import { selectorFeatures } from "./styles.js";
import { entryOf, gapsOf, lacking, lineAt, partsOf } from "./support.js";

/** @typedef {import("typescript/sync").Checker} Checker */

const LIBRARY = /\/lib\.[\w.]+\.d\.ts$/;
const SCOPES = ["javascript.builtins", "api", "javascript.builtins.Intl"];
const GLOBAL_SCOPES = ["api", "javascript.builtins", "api.Window"];
const TAKES_SELECTOR = new Set(["querySelector", "querySelectorAll", "matches", "closest"]);
const GLOBAL_OBJECTS = new Set(["window", "self", "globalThis"]);
const MEMBERS = membersByName();
/** @type {Map<string, boolean | undefined>} */
const MISSING = new Map();

/** @param {any} file TypeScript's syntax tree. @param {Checker} checker @returns {import("./support.js").Gap[]} */
export function apiGaps(file, checker) {
  const gaps = [];
  const visit = (node) => {
    const found = gapsOf(featuresOf(node, checker), 0);
    gaps.push(...found.map((gap) => ({ ...gap, line: lineAt(file.text, node.getStart()) })));
    node.forEachChild(visit);
  };
  visit(file);
  return gaps;
}

/** @param {any} node @param {Checker} checker @returns {string[]} */
function featuresOf(node, checker) {
  switch (node.kind) {
    case SyntaxKind.Identifier:
      return nameFeatures(node, checker);
    case SyntaxKind.CallExpression:
    case SyntaxKind.NewExpression:
      return callFeatures(node, checker);
    case SyntaxKind.ForOfStatement:
      return node.awaitModifier ? memberFeatures(node.expression, "@@asyncIterator", checker) : [];
    default:
      return [];
  }
}

/** @param {any} name @param {Checker} checker @returns {string[]} The global or the member that a name refers to. */
function nameFeatures(name, checker) {
  const { parent, text } = name;
  if (parent.kind === SyntaxKind.PropertyAccessExpression && parent.name === name)
    return accessFeatures(parent, checker);
  if (parent.parent?.kind === SyntaxKind.ObjectBindingPattern && (parent.propertyName ?? parent.name) === name) {
    return memberFeatures(parent.parent, text, checker);
  }
  const feature = globalFeature(text);
  if (!feature || parent.name === name || !hasGap(feature)) return [];
  const symbol = checker.getSymbolAtLocation(name);
  return !symbol || isBuiltIn(symbol) ? [feature] : [];
}

/** @param {string} name @returns {string | undefined} */
function globalFeature(name) {
  return GLOBAL_SCOPES.map((scope) => `${scope}.${name}`).find(entryOf);
}

/** @param {any} symbol */
function isBuiltIn(symbol) {
  return symbol.declarations.some((declaration) => LIBRARY.test(declaration.path));
}

/** @param {any} access As in `object.member`. @param {Checker} checker @returns {string[]} */
function accessFeatures(access, checker) {
  const member = access.name.text;
  if (GLOBAL_OBJECTS.has(access.expression.text)) return [globalFeature(member) ?? []].flat();
  if (!isEverMissing(member)) return [];
  const symbol = checker.getSymbolAtLocation(access.name);
  if (!symbol) return access.parent.expression === access ? untypedFeatures(access, checker) : [];
  if (!isBuiltIn(symbol)) return [];
  const interfaces = symbol.declarations.map((declaration) => declaration.resolve().parent.name?.text);
  const declared = ownedFeatures([...interfaces, access.expression.text], member);
  // MDN lists the members of a mixin, such as CanvasPath, under each interface that includes it.
  return declared.length > 0 ? declared : memberFeatures(access.expression, member, checker);
}

/**
 * A call on an object without a type counts if every method of that name is new.
 * @param {any} access @param {Checker} checker @returns {string[]}
 */
function untypedFeatures(access, checker) {
  if (access.parent.kind !== SyntaxKind.CallExpression) return [];
  if (checker.getTypeAtLocation(access.expression).flags !== TypeFlags.Any) return [];
  const candidates = MEMBERS.get(access.name.text).filter((feature) => !entryOf(feature).__compat.status?.experimental);
  return candidates.every((feature) => lacking(feature).length > 0) ? candidates.slice(0, 1) : [];
}

/** @param {any} object @param {string} member @param {Checker} checker @returns {string[]} */
function memberFeatures(object, member, checker) {
  if (!isEverMissing(member)) return [];
  const declared = checker.getNonNullableType(checker.getTypeAtLocation(object));
  const types = declared.isUnionType() || declared.isIntersectionType() ? declared.getTypes() : [declared];
  return ownedFeatures(types.flatMap(lineage), member);
}

/** @param {(string | undefined)[]} interfaces The most specific one comes first. @param {string} member */
function ownedFeatures(interfaces, member) {
  const owners = interfaces.filter(Boolean).flatMap(mdnNames);
  const owned = owners.flatMap((owner) => MEMBERS.get(member).filter((feature) => feature.split(".").at(-2) === owner));
  return owned.slice(0, 1);
}

/** @param {string} member Whether any interface has a gap under this name. Only then is TypeScript worth asking. */
function isEverMissing(member) {
  if (!MISSING.has(member)) MISSING.set(member, MEMBERS.get(member)?.some(hasGap));
  return MISSING.get(member);
}

/** @param {string} feature Whether a browser lacks the feature or one of its options. */
function hasGap(feature) {
  const features = [feature, ...partsOf(feature).map((part) => `${feature}.${part}`)];
  return features.some((each) => lacking(each).length > 0);
}

/** @param {any} type @returns {string[]} The built-in interfaces that a type is or extends. */
function lineage(type) {
  const generic = type.isTypeReference() ? type.getTarget() : type;
  const bases = generic.getBaseTypes() ?? [];
  const symbol = type.getSymbol();
  return [symbol && isBuiltIn(symbol) ? symbol.name : undefined, ...bases.flatMap(lineage)];
}

/** @param {string} name TypeScript's name of a type. */
function mdnNames(name) {
  const plain = name.replace(/^Readonly|Constructor$/, "");
  return /^(Big)?(Int|Uint|Float)\d+(Clamped)?Array$/.test(plain) ? [plain, "TypedArray"] : [plain];
}

/** @param {any} call @param {Checker} checker @returns {string[]} What the call uses through its arguments. */
function callFeatures(call, checker) {
  const name = call.expression.name ?? call.expression;
  if (name.kind !== SyntaxKind.Identifier) return [];
  const values = [...(call.arguments ?? [])];
  const text = values[0]?.kind === SyntaxKind.Identifier ? undefined : values[0]?.text;
  if (text && TAKES_SELECTOR.has(name.text)) return selectorFeatures(text);
  if (text && name.text === "addEventListener") {
    const target = call.expression.expression;
    return target ? memberFeatures(target, `${text}_event`, checker) : [`api.Window.${text}_event`];
  }
  const isNew = call.kind === SyntaxKind.NewExpression;
  const words = values.flatMap(wordsOf);
  if (!isNew && words.length === 0) return [];
  const called = nameFeatures(name, checker).map((feature) => (isNew ? `${feature}.${name.text}` : feature));
  const options = called.flatMap((feature) => optionFeatures(feature, words));
  return isNew ? [...called, ...options] : options;
}

/** @param {any} value @returns {string[]} The keys of an object, and "webp" of "image/webp". */
function wordsOf(value) {
  if (value.kind === SyntaxKind.StringLiteral) return [value.text.split("/").at(-1)];
  if (value.kind !== SyntaxKind.ObjectLiteralExpression) return [];
  return [...value.properties].flatMap((property) => {
    const media = property.initializer?.text?.split("/")[1];
    return [property.name?.text, media].filter(Boolean);
  });
}

/**
 * MDN names options as in "options_resizeQuality_parameter", and values as in "type_parameter_webp".
 * @param {string} feature @param {string[]} words @returns {string[]}
 */
function optionFeatures(feature, words) {
  const isUsed = (part) =>
    words.some((word) => part.endsWith(`_${word}_parameter`) || part.endsWith(`_parameter_${word}`));
  return partsOf(feature)
    .filter(isUsed)
    .map((part) => `${feature}.${part}`);
}

/** @returns {Map<string, string[]>} For the name of a member, the features of that name in all interfaces. */
function membersByName() {
  const members = new Map();
  for (const scope of SCOPES) {
    for (const owner of partsOf(scope)) {
      for (const part of partsOf(`${scope}.${owner}`)) {
        const name = part.replace(/_static$/, "");
        members.set(name, [...(members.get(name) ?? []), `${scope}.${owner}.${part}`]);
      }
    }
  }
  return members;
}
