// Labels for seats and rows: numbers, letters of any script, or a list by hand; some may be left out. Pure.

const ALPHABETS = ["ABCDEFGHIJKLMNOPQRSTUVWXYZ", "abcdefghijklmnopqrstuvwxyz", "АБВГДЕЖЗИКЛМНОПРСТУФХЦЧШЩЭЮЯ", "ΑΒΓΔΕΖΗΘΙΚΛΜΝΞΟΠΡΣΤΥΦΧΨΩ", "אבגדהוזחטיכלמנסעפצקרשת", "いろはにほへとちりぬるをわかよたれそつねならむうゐのおくやまけふこえてあさきゆめみし"];
const ZEROS = ["0", "٠", "۰", "०"];
/** More labels than the longest row takes, also with odd and even sides. */
const LABELS_MAX = 2000;

/**
 * As many labels as wanted, from the first one on.
 *
 * "1" goes on as 2, 3; "A" as B … Z, AA; "А Б В" is a list, which goes on after its last label.
 * @param {number} count
 * @param {string} first
 * @param {string} [without] labels that are left out, with spaces or commas between them
 * @returns {string[]}
 */
export function labels(count, first, without = "") {
  const [skipped, given] = [new Set(words(without)), words(first)];
  const found = given.filter((label) => !skipped.has(label)).slice(0, count);
  let label = given.at(-1) ?? "0";
  while (found.length < count) {
    label = next(label);
    if (!skipped.has(label)) found.push(label);
  }
  return found;
}

/**
 * The numbers of a row's seats from left to right.
 * @param {string} scheme "right" counts to the right, "left" to the left; "odd-left" and "odd-right" from the middle, with the odd ones on one side
 * @param {number} count
 * @param {number} left how many seats are left of the middle
 * @param {string} first
 * @param {string} [without]
 * @returns {string[]}
 */
export function numbers(scheme, count, left, first, without = "") {
  if (scheme === "right") return labels(count, first, without);
  if (scheme === "left") return labels(count, first, without).reverse();
  const all = labels(2 * count, first, without);
  const [odd, even] = [0, 1].map((side) => all.filter((_, at) => at % 2 === side));
  const [toLeft, toRight] = scheme === "odd-left" ? [odd, even] : [even, odd];
  return [...(toLeft ?? []).slice(0, left).reverse(), ...(toRight ?? []).slice(0, count - left)];
}

/**
 * The labels of a list by hand that nothing has got.
 * @param {string} first
 * @param {string} without
 * @param {string[]} used
 */
export function leftOver(first, without, used) {
  const listed = words(first);
  const placed = new Set([...used, ...words(without)]);
  return listed.length > 1 ? listed.filter((label) => !placed.has(label)) : [];
}

/**
 * The labels to leave out that counting from `first` never reaches, such as "3-5".
 * @param {string} first
 * @param {string} without
 */
export function strayLabels(first, without) {
  const reached = new Set(labels(LABELS_MAX, first));
  return words(without).filter((label) => !reached.has(label));
}

/**
 * @param {string} label
 * @returns {string}
 */
function next(label) {
  const digits = /\p{Nd}+$/u.exec(label)?.[0];
  if (digits) {
    const zero = ZEROS.find((each) => digits.charCodeAt(0) >= each.charCodeAt(0) && digits.charCodeAt(0) < each.charCodeAt(0) + 10) ?? "0";
    const shift = zero.charCodeAt(0) - 48;
    const plain = [...digits].map((digit) => String.fromCharCode(digit.charCodeAt(0) - shift)).join("");
    const more = String(Number(plain) + 1).padStart(plain.length, "0");
    return label.slice(0, -digits.length) + [...more].map((digit) => String.fromCharCode(digit.charCodeAt(0) + shift)).join("");
  }
  const last = label.at(-1) ?? "";
  const alphabet = ALPHABETS.find((letters) => letters.includes(last));
  if (!alphabet) return `${label}2`;
  const following = alphabet[alphabet.indexOf(last) + 1];
  if (following) return label.slice(0, -1) + following;
  const first = alphabet[0] ?? "A";
  return label.length > 1 ? next(label.slice(0, -1)) + first : first + first;
}

/** @param {string} text */
function words(text) {
  return text.split(/[\s,;]+/).filter(Boolean);
}
