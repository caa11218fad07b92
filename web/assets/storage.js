// The browser's storage. Where the browser blocks site data, items stay in memory until the page closes.

/** As in the browser's storage, the items are its own properties. */
class Memory {
  get length() {
    return Object.keys(this).length;
  }

  /** @param {number} index */
  key(index) {
    return Object.keys(this)[index] ?? null;
  }

  /** @param {string} key @returns {string | null} */
  getItem(key) {
    return Object.getOwnPropertyDescriptor(this, key)?.value ?? null;
  }

  /** @param {string} key @param {string} value */
  setItem(key, value) {
    Reflect.set(this, key, String(value));
  }

  /** @param {string} key */
  removeItem(key) {
    Reflect.deleteProperty(this, key);
  }

  clear() {
    for (const key of Object.keys(this)) this.removeItem(key);
  }
}

/** @param {"localStorage" | "sessionStorage"} name @returns {Storage} */
function open(name) {
  try {
    return globalThis[name] ?? new Memory();
  } catch {
    return new Memory();
  }
}

export const local = open("localStorage");
export const session = open("sessionStorage");
export const isStorageBlocked = local instanceof Memory;

/** The names of the items that begin with `start`. @param {Storage} storage @param {string} start */
export const namesIn = (storage, start) => Object.keys(storage).filter((name) => name.startsWith(start));

/** @param {string} name of an item of `local` with a JSON value @returns {any} null for a missing or damaged one */
export function valueIn(name) {
  try {
    return JSON.parse(local.getItem(name) ?? "null");
  } catch {
    return null;
  }
}
