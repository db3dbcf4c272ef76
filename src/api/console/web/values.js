// Decodes the values that the client option stored-values sends as objects.

/** The bytes of a text that is not UTF-8. It is shown like a BLOB, but with a cast. */
export class InvalidText extends Array {}

/**
 * A leader of release 0.5.0 ignores the option, and its values are returned unchanged.
 * @param {any} value
 * @returns {import('./api.js').Value}
 */
export function decodeValue(value) {
  if (value === null || (value.blob === undefined && value.text === undefined)) return value;
  const isBlob = value.blob !== undefined;
  return (isBlob ? Array : InvalidText).from(atob(isBlob ? value.blob : value.text), byte => byte.charCodeAt(0));
}
