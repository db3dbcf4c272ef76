// Parses the server's JSON. Unlike JSON.parse(), it keeps every digit of a 64-bit integer, and
// can return the beginning of a text that was cut short.

/** A number that a JavaScript number would print with other digits. */
export class ExactNumber {
  /** @param {string} digits */
  constructor(digits) {
    this.digits = digits;
  }

  toString() {
    return this.digits;
  }
}

const SCALAR = /[^,\]}\s]+/y;
const WORDS = new Map([['true', true], ['false', false], ['null', null]]);

/**
 * With `partial`, an early end is no error, and the arrays and objects that are open at that point
 * hold the members that came before it.
 * @param {string} text
 * @returns {any}
 */
export function parseJson(text, partial = false) {
  const malformed = new SyntaxError('The response is not valid JSON.');
  let at = 0;

  function peek() {
    while (text[at] <= ' ') at++;
    if (at >= text.length) throw malformed;
    return text[at];
  }

  function string() {
    if (peek() !== '"') throw malformed;
    const start = at++;
    while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
    if (at >= text.length) throw malformed;
    return JSON.parse(text.slice(start, ++at));
  }

  function scalar() {
    SCALAR.lastIndex = at;
    const [word] = SCALAR.exec(text) || [''];
    at += word.length;
    if (WORDS.has(word)) return WORDS.get(word);
    if (!/^-?\d/.test(word)) throw malformed;
    return String(Number(word)) === word ? Number(word) : new ExactNumber(word);
  }

  /**
   * Stores a container before it is filled.
   * @param {any} parent
   * @param {string | number} key
   */
  function value(parent, key) {
    const first = peek();
    if (first !== '[' && first !== '{') {
      parent[key] = first === '"' ? string() : scalar();
      return;
    }
    // A key may be a column name such as __proto__, so objects have no prototype.
    const container = parent[key] = first === '[' ? [] : Object.create(null);
    at++;
    while (peek() !== (first === '[' ? ']' : '}')) {
      const member = first === '[' ? container.length : string();
      if (first === '{' && peek() === ':') at++;
      value(container, member);
      if (peek() === ',') at++;
    }
    at++;
  }

  const root = [null];
  try {
    value(root, 0);
  } catch (error) {
    if (!partial || at < text.length) throw error;
  }
  return root[0];
}
