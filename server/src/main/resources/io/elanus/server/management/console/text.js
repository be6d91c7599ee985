// Measures and quotes the text of a file.

export const countBreaks = text => text.match(/\r\n|\n|\r/g)?.length ?? 0;
export const byteLength = text => new TextEncoder().encode(text).length;

/** Returns the start of a string in quotes, or that of the JSON of another value. */
export function excerpt(value) {
  const cut = text => (text.length > 40 ? `${text.slice(0, 40)}…` : text);
  return typeof value === 'string' ? JSON.stringify(cut(value)) : cut(JSON.stringify(value));
}
