// Converts the records of a table to the rows of a collection. A value changes only if the user has allowed it for its column.

import * as api from './api.js';
import {fitsBits, fitsDouble, isInteger, isNullMarker, isWhole, parseCell} from './column-types.js';
import {inputFields, isDerivedText, isRequired} from './columns.js';
import {byteLength, excerpt} from './text.js';
import {bytes, isJoined, number} from './ui.js';
import {parseExactly} from './values.js';

/** Keeps a request below the management port's limit of 1 MB. */
export const MAX_REQUEST_BYTES = 900 << 10;

const INTEGER_BITS = {Int8: 8, Int16: 16, Int32: 32, Int64: 64};
const BOOLEANS = new Map([['true', true], ['false', false], ['1', true], ['0', false]]);

/** The signs, leading zeros and exponents that make a number a code. */
const CODE = /^(?:\+|(-))?0*(\d+(?:[.,]\d+)?(?:e[-+]?\d+)?)$/i;

/** The names of columns whose lists are meant to be rounded. The abbreviations count only at the end of a word. */
const VECTOR_NAMES = [/vector|embed/i, /([Vv]ec|[Ee]mb)s?(?![a-z])|(VEC|EMB)S?(?![A-Z])/];

const isString = type => ['VarChar', 'Text'].includes(type);

function invalid({name, field}, expected, value) {
  let advice = '';
  if (field?.autoId) advice = ' Rename the column in the file to keep it as an ordinary value.';
  else if (field?.primaryKey && field.type === 'Int64') advice = ' Such keys need a collection whose primary key is a string.';
  return new Error(`${name} must be ${expected}, but is ${excerpt(value)}.${advice}`);
}

/** Returns `result`, which differs from `value`, if the user has allowed that. */
function changed(column, value, result, expected) {
  if (column.converts) return result;
  const error = invalid(column, expected, value);
  throw Object.assign(error, {message: `${error.message} A conversion would store ${excerpt(result)}.`, convertible: column.name});
}

/** Returns the JSON number `digits` as a Double, which JavaScript would write like an integer up to 1e21. */
function toDouble(digits) {
  const value = Number(digits);
  return Math.abs(value) > Number.MAX_SAFE_INTEGER ? JSON.rawJSON(value.toExponential()) : value;
}

/** `parsed` is what `value` stands for. */
function toNumber(column, value, parsed) {
  const {type, profile} = column, bits = INTEGER_BITS[type], text = typeof value === 'string' ? value.trim() : '';
  const expected = bits ? `an integer of ${bits} bits` : 'a number such as 2.5';
  const isNumber = JSON.isRawJSON(parsed), code = !isNumber && CODE.exec(text);
  const digits = code ? profile.read((code[1] ?? '') + code[2].replace(/e(?=\d)/i, 'e+'))?.rawJSON : isNumber && parsed.rawJSON;
  if (!digits || !Number.isFinite(Number(digits))) throw invalid(column, expected, value);
  if (bits) {
    const whole = /^(-?\d+)(\.0*)?$/.exec(digits)?.[1] ?? (Number.isInteger(Number(digits)) && String(BigInt(Number(digits))));
    if (!whole || !fitsBits(whole, bits)) throw invalid(column, expected, value);
    const result = JSON.rawJSON(String(BigInt(whole)));
    return code || !isWhole(digits) ? changed(column, value, result, expected) : result;
  }
  const spelling = profile.firstSpelling(text);
  if (spelling !== text) return changed(column, value, toDouble(digits), `written like the equal number ${excerpt(spelling)} above`);
  if (type === 'Double' && !fitsDouble(digits)) return changed(column, value, toDouble(digits), 'a number that a Double does not round');
  return code ? changed(column, value, toDouble(digits), expected) : toDouble(digits);
}

/** The REST API rounds the fractions in a dynamic key to Doubles, and all numbers in an array of Doubles. */
function requireDoubles(column, value, parsed) {
  let isExact = true;
  const rounded = JSON.stringify(parsed, (_, each) => {
    if (!JSON.isRawJSON(each) || (!column.field && isInteger(each.rawJSON)) || fitsDouble(each.rawJSON)) return each;
    if (!Number.isFinite(Number(each.rawJSON))) throw invalid(column, 'within the range of a Double', value);
    isExact = false;
    return toDouble(each.rawJSON);
  });
  return isExact ? parsed : changed(column, value, parseExactly(rounded), 'free of numbers that a Double rounds');
}

/** A 32-bit float may round the fraction of a number in a vector, but its whole part only if the column is named like a vector. */
function toVector(column, value, list) {
  const floats = list.map(each => Math.fround(each?.rawJSON));
  const keepsWholePart = ({rawJSON}, i) => Math.abs(rawJSON) <= 2 ** 24 || (floats[i] === Number(rawJSON) && fitsDouble(rawJSON));
  // The server rejects what is no float.
  const isAccepted = VECTOR_NAMES.some(name => name.test(column.name)) || !floats.every(Number.isFinite) || list.every(keepsWholePart);
  return isAccepted ? list : changed(column, value, floats.map(toDouble), 'free of large numbers that a 32-bit float rounds');
}

function toText(column, value) {
  if (typeof value === 'object' && !JSON.isRawJSON(value)) throw invalid(column, 'a string', value);
  const text = typeof value === 'string' ? value : JSON.stringify(value), limit = column.field && api.paramOf(column.field, 'max_length');
  if (limit && byteLength(text) > limit) {
    throw new Error(`${column.name} has ${number(byteLength(text))} bytes, but at most ${number(limit)} are allowed.`);
  }
  return column.type === 'Timestamptz' && /^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00:00` : text;
}

/** Converts a CSV cell or a JSON value for a column of planColumns. The server checks the types that are not known here. */
export function convert(column, value, isCsv) {
  const {name, type, field, profile} = column, isNumeric = type in INTEGER_BITS || ['Float', 'Double'].includes(type);
  if (value === null || (isCsv && !isString(type) && isNullMarker(value))) return null;
  if (api.isText(column)) return toText(column, value);
  // Among words and codes, a cell that looks like a number is none.
  const isText = isCsv && type === 'JSON' && profile.type === 'VarChar' && !/^\s*[[{]/.test(value);
  let parsed = isCsv && !isText ? profile.read(value) : value;
  if (parsed === undefined) throw new Error(`${excerpt(value)} in ${name} may be a fraction or thousands. Choose the decimal mark.`);
  if (!isCsv && isNumeric && typeof value === 'string' && !value.includes(',')) parsed = parseCell(value, '.');
  if (isNumeric) return toNumber(column, value, parsed);
  if (type === 'Bool') {
    const text = (typeof value === 'string' ? value : JSON.stringify(value)).trim().toLowerCase();
    if (!BOOLEANS.has(text)) throw invalid(column, 'true or false', value);
    return BOOLEANS.get(text);
  }
  // The REST API parses a string in a JSON field.
  if (type === 'JSON') return field ? JSON.stringify(parsed) : requireDoubles(column, value, parsed);
  const dimension = type === 'FloatVector' && api.dimensionOf(field), isList = Array.isArray(parsed);
  if (dimension && (isList ? parsed.length !== dimension : isCsv)) throw invalid(column, `a list of ${dimension} numbers`, value);
  if (dimension && isList) return toVector(column, value, parsed);
  if (type === 'Array' && !isList && (isCsv || !field)) throw invalid(column, 'a complete list such as [1, 2]', value);
  if (!field || field.elementType === 'Double') return requireDoubles(column, value, parsed);
  return JSON.isRawJSON(parsed) ? value : parsed;
}

function stringsOf(value) {
  if (typeof value === 'string') return [value];
  return value === null || JSON.isRawJSON(value) ? [] : Object.values(value).flatMap(stringsOf);
}

/** Returns what `elanus import` stores in a field for which isDerivedText holds. Each cell has its `column`, `raw` value and `value`. */
function derivedText(field, cells) {
  const ascending = (a, b) => (a > b) - (a < b), present = cells.filter(cell => cell.value !== null);
  if (!isJoined(field)) {
    return present.sort((a, b) => ascending(a.column.name, b.column.name))
      .map(({column, raw}) => `${column.name}: ${typeof raw === 'string' ? raw : JSON.stringify(raw)}`).join(', ');
  }
  const strings = present.flatMap(({column, value}) => stringsOf(column.field?.type === 'JSON' ? JSON.parse(value) : value));
  return [...new Set(strings)].sort((a, b) => a.length - b.length || ascending(a, b)).join('\n').trim();
}

/** Returns a hash of 63 bits. The browser's own digests are unavailable on a page that has neither TLS nor a loopback address. */
function hash(text) {
  let high = 0x9e3779b9, low = 0x85ebca6b;
  for (let i = 0; i < text.length + 2; i++) {
    high = Math.imul(high ^ (text.charCodeAt(i) | 0) ^ (low >>> 15), 0xcc9e2d51) + 1;
    low = Math.imul(low ^ (high >>> 13), 0x1b873593) + high | 0;
  }
  return BigInt(high >>> 1) << 32n | BigInt(low >>> 0);
}

/**
 * Returns a record with the `json`, the `size` and the `key` of each row, or with a `problem` and perhaps the column that is
 * `convertible`. If the collection both generates and accepts primary keys, a row without one gets a hash of its content, so that it is
 * recognized when the file is added again.
 */
export function toRows(table, collection, columns) {
  const fields = inputFields(collection), required = fields.filter(isRequired), keyField = fields.find(field => field.primaryKey);
  const embedded = new Set(api.embeddedFields(collection)), byName = new Map(columns.map(column => [column.name, column]));
  const targetOf = name => byName.get(name).field?.name ?? name;
  const derived = fields.find(isDerivedText), linesByKey = new Map(), copies = new Map();
  const toRow = ({line, entries}) => {
    const row = new Map(), cells = [];
    for (const [name, raw] of entries) {
      const column = byName.get(name), value = convert(column, raw, table.isCsv);
      if (value !== null || (!table.isCsv && (!column.field || column.field.nullable))) row.set(targetOf(name), value);
      cells.push({column, raw, value});
    }
    if (derived && !row.has(derived.name)) row.set(derived.name, derivedText(derived, cells));
    for (const field of required) {
      const mayBeEmpty = field.type === 'VarChar' && !field.primaryKey && !embedded.has(field.name);
      if (mayBeEmpty && table.isCsv && !row.has(field.name)) row.set(field.name, '');
      const value = embedded.has(field.name) ? row.get(field.name)?.trim() : row.get(field.name);
      if (!row.has(field.name) || (value === '' && !mayBeEmpty)) throw new Error(`${field.name} has no value.`);
    }
    if (keyField && !row.has(keyField.name)) {
      // Not the converted values, whose types depend on the other rows.
      const content = hash(entries.map(([name, value]) => JSON.stringify([targetOf(name), value])).sort().join());
      copies.set(content, (copies.get(content) ?? 0) + 1);
      const digits = String(hash(`${content} ${copies.get(content)}`));
      row.set(keyField.name, keyField.type === 'Int64' ? JSON.rawJSON(digits) : digits);
    }
    const key = row.get(keyField?.name)?.rawJSON ?? row.get(keyField?.name);
    const json = JSON.stringify(Object.fromEntries(row)), size = byteLength(json);
    if (size > MAX_REQUEST_BYTES) throw new Error(`The row is larger than ${bytes(MAX_REQUEST_BYTES)}.`);
    if (linesByKey.has(key)) throw new Error(`Line ${number(linesByKey.get(key))} has the same ${keyField.name}.`);
    if (keyField) linesByKey.set(key, line);
    return {json, size, key};
  };
  return table.records.map(({entries, ...record}) => {
    try {
      return record.problem ? record : {...record, ...toRow({...record, entries})};
    } catch (error) {
      return {...record, problem: error.message, convertible: error.convertible};
    }
  });
}
