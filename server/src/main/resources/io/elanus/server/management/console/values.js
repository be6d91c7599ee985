// Conversions from the encodings of the REST API.

/** Returns the ArrayBuffer that a Base64 string encodes. */
export const decodeBase64 = text => Uint8Array.from(atob(text), character => character.charCodeAt(0)).buffer;

/** Returns the elements of an ARRAY value, which the REST API wraps in their type. */
export const unwrapArray = value => Object.values(value.Data ?? {})[0]?.data ?? [];

/** Parses JSON so that JSON.stringify reproduces the text of every number, including integers above 2^53. */
export function parseExactly(text) {
  if (!JSON.rawJSON) throw new Error('This browser would round large integers. Use a newer one.');
  return JSON.parse(text, (_, value, {source}) => (typeof value === 'number' ? JSON.rawJSON(source) : value));
}

/** Converts the bits of an IEEE 754 half-precision number: one for the sign, five for the exponent and ten for the fraction. */
function fromFloat16(bits) {
  const exponent = (bits >> 10) & 31, fraction = (bits & 1023) / 1024;
  return (bits >> 15 ? -1 : 1) * (exponent === 0 ? fraction * 2 ** -14 : (1 + fraction) * 2 ** (exponent - 15));
}

const DECODERS = {
  Float16Vector: buffer => Array.from(new Uint16Array(buffer), fromFloat16),
  BFloat16Vector: buffer => [...new Float32Array(Uint32Array.from(new Uint16Array(buffer), bits => bits << 16).buffer)],
  Int8Vector: buffer => [...new Int8Array(buffer)],
  BinaryVector: buffer => [...new Uint8Array(buffer)].flatMap(byte => [0, 1, 2, 3, 4, 5, 6, 7].map(bit => (byte >> bit) & 1)),
};

/** Returns a number for each dimension of a dense or binary vector. */
export const coordinatesOf = (field, value) => (field.type === 'FloatVector' ? value : DECODERS[field.type](decodeBase64(value)));
