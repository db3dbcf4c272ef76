// Builds elements. Strings always become text nodes, so no stored text is ever parsed as HTML.

/** @typedef {Node | string | null | false} Child */
/** @typedef {'good' | 'warn' | 'bad' | 'second' | 'plain'} Tone */

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string>} attributes
 * @param {Child[]} children
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  fill(element, ...children);
  return element;
}

/**
 * Replaces the children of `element`.
 * @param {Element} element
 * @param {Child[]} children
 */
export function fill(element, ...children) {
  element.replaceChildren(.../** @type {(Node | string)[]} */ (children.filter(Boolean)));
}

/**
 * Like fill(), but leaves unchanged content alone, so that a periodic refresh keeps the focus and
 * the selection, and a screen reader does not repeat itself.
 * @param {Element} element
 * @param {Child[]} children
 */
export function update(element, ...children) {
  const fresh = h('div', {}, ...children).childNodes;
  const old = element.childNodes;
  if (fresh.length === old.length && [...fresh].every((node, i) => node.isEqualNode(old[i]))) return;
  element.replaceChildren(...fresh);
}

/**
 * Like update(), but replaces only the descendants that have changed, so that text beside a
 * changing figure can be selected. No element may have both text and elements as its children.
 * @param {Element} element
 * @param {Element[]} children
 */
export function updateEach(element, children) {
  if (children.length !== element.children.length) return fill(element, ...children);
  [...element.children].forEach((old, i) => {
    const fresh = children[i];
    const isSameParent = fresh.children.length > 0 && old.cloneNode().isEqualNode(fresh.cloneNode());
    if (isSameParent) updateEach(old, [...fresh.children]);
    else if (!old.isEqualNode(fresh)) old.replaceWith(fresh);
  });
}

/** @param {string} classes @param {Child[]} children */
export const div = (classes, ...children) => h('div', {class: classes}, ...children);
/** @param {string} classes @param {Child[]} children */
export const span = (classes, ...children) => h('span', {class: classes}, ...children);
/** @param {Tone} tone @param {Child[]} children */
export const notice = (tone, ...children) => div(`notice ${tone}`, ...children);
/** @param {Tone} tone @param {string} text */
export const badge = (tone, text) => span(`badge ${tone}`, text);
/** @param {string} title @param {Child[]} children */
export const card = (title, ...children) => div('card stack', h('h2', {}, title), ...children);
/** @param {Child[]} children */
export const label = (...children) => h('label', {}, ...children);
/** @param {string} name */
export const checkbox = name => h('input', {type: 'checkbox', name});

/** @param {string} text @param {() => unknown} action */
export function button(text, action, classes = '') {
  const element = h('button', {type: 'button', class: classes}, text);
  element.addEventListener('click', () => action());
  return element;
}

/** @param {string} name @param {Record<string, string>} options The text of each value. */
export function select(name, options) {
  return h('select', {name}, ...Object.entries(options).map(([value, text]) => h('option', {value}, text)));
}

/** @param {string[]} headings @param {HTMLElement} body */
export function table(headings, body, classes = '') {
  const head = h('tr', {}, ...headings.map(text => h(text ? 'th' : 'td', {}, text)));
  return div('scroll', h('table', {class: classes}, h('thead', {}, head), body));
}

/** @param {Child[]} cells */
export const tableRow = (...cells) => h('tr', {}, ...cells.map(cell => h('td', {}, cell)));

/**
 * Makes `body` show `rows` in this order. Rows whose key was there before stay in place and only
 * their changed cells are replaced, so that a button in them keeps the focus.
 * @param {HTMLTableSectionElement} body
 * @param {Map<string, Child[]>} rows
 */
export function updateRows(body, rows) {
  const kept = new Map([...body.rows].map(row => [row.dataset.key || '', row]));
  for (const [key, row] of kept) if (!rows.has(key)) row.remove();
  [...rows].forEach(([key, cells], position) => {
    const row = kept.get(key) || tableRow(...cells.map(() => null));
    row.dataset.key = key;
    cells.forEach((cell, i) => update(row.cells[i], cell));
    if (body.rows[position] !== row) body.insertBefore(row, body.rows[position] || null);
  });
}

/**
 * Shows a modal dialog, and resolves to whether the user chose `action`. The focus starts on the
 * harmless button.
 * @param {string} title
 * @param {Child} content
 * @param {string} [action]
 * @returns {Promise<boolean>}
 */
export function ask(title, content, action) {
  const dialog = h('dialog', {'aria-label': title});
  const close = button(action ? 'Cancel' : 'Close', () => dialog.close());
  close.autofocus = true;
  const confirm = action ? button(action, () => dialog.close('yes'), 'danger') : null;
  dialog.append(div('stack', h('h2', {}, title), div('scroll', content), div('row', span('grow'), close, confirm)));
  document.body.append(dialog);
  dialog.showModal();
  return new Promise(resolve => dialog.addEventListener('close', () => {
    dialog.remove();
    resolve(dialog.returnValue === 'yes');
  }));
}

/**
 * Lets the browser download `url` into a file.
 * @param {string} url
 * @param {string} name
 */
export function download(url, name) {
  h('a', {href: url, download: name}).click();
}
