// Remembers settings in the browser. If the browser refuses, they last until the page is closed.

/** @param {string} key */
export function recall(key) {
  try {
    return localStorage.getItem(`lockstep.${key}`) || '';
  } catch {
    return '';
  }
}

/**
 * Returns whether the value was stored.
 * @param {string} key
 * @param {string} value
 */
export function remember(key, value) {
  try {
    localStorage.setItem(`lockstep.${key}`, value);
    return true;
  } catch {
    return false;
  }
}

/**
 * Restores the last choice of `element`, and remembers the next.
 * @param {HTMLSelectElement} element
 */
export function remembered(element) {
  const value = recall(element.name);
  if ([...element.options].some(option => option.value === value)) element.value = value;
  element.addEventListener('change', () => remember(element.name, element.value));
  return element;
}
