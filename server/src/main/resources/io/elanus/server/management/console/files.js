// Reads a CSV or JSON Lines file into rows of a collection. A record has its first and last line, and either its content or a `problem`.

import * as api from './api.js';
import {bytes, number} from './ui.js';
import {parseExactly} from './values.js';

const MAX_FILE_BYTES = 32 << 20, MAX_ROWS = 100_000, MAX_COLUMNS = 1000;
const USE_THE_COMMAND = 'Use elanus import for it.';

/** Keeps a request below the management port's limit of 1 MB. */
export const MAX_REQUEST_BYTES = 900 << 10;

export const ENCODINGS = ['UTF-8', 'UTF-16LE', 'UTF-16BE', 'windows-1250', 'windows-1251', 'windows-1252', 'GB18030', 'Big5', 'Shift_JIS', 'EUC-KR'];

const LINE_BREAK = /\r\n|\n|\r/g;
const INTEGER_BITS = {Int8: 8, Int16: 16, Int32: 32, Int64: 64};
const BOOLEANS = new Map([['true', true], ['false', false], ['1', true], ['0', false]]);

const countBreaks = text => text.match(LINE_BREAK)?.length ?? 0;
const byteLength = text => new TextEncoder().encode(text).length;
const excerpt = text => JSON.stringify(text.length > 40 ? `${text.slice(0, 40)}…` : text);
const fits = (digits, bits) => digits.length <= 40 && BigInt.asIntN(bits, BigInt(digits)) === BigInt(digits);
const isObject = value => typeof value === 'object' && value !== null && !Array.isArray(value) && !JSON.isRawJSON(value);

/** A byte order mark overrides `chosen`. Nothing is guessed, because a wrong guess would store other characters. */
function decode(content, chosen) {
  const encoding = {'255,254': 'UTF-16LE', '254,255': 'UTF-16BE', '239,187': 'UTF-8'}[content.subarray(0, 2).join()] ?? chosen;
  const failure = (text, index) =>
    new Error(`Line ${number(1 + countBreaks(text.slice(0, index)))} is not ${encoding} text. Choose the file's encoding, or save it as UTF-8.`);
  let text;
  try {
    text = new TextDecoder(encoding, {fatal: true}).decode(content);
  } catch {
    // The file may also contain the replacement character itself, in its valid UTF-8 form.
    const masked = content.map((byte, i) => (byte === 0xbd && content[i - 1] === 0xbf && content[i - 2] === 0xef ? 0xbc : byte));
    text = new TextDecoder(encoding).decode(masked);
    throw failure(text, text.indexOf('\ufffd'));
  }
  if (text.includes('\0')) throw failure(text, text.indexOf('\0'));
  return text;
}

function addRecord(records, record) {
  if (records.length === MAX_ROWS) throw new Error(`The file has more than ${number(MAX_ROWS)} rows. ${USE_THE_COMMAND}`);
  records.push(record);
}

/** Calls `accept` with the cells, the lines and the syntax error of each record that is not blank. */
function splitCsv(text, accept) {
  // With "\n", lines may end with CRLF or LF in the same file.
  const newline = /\r\n|\n|\r/.exec(text.trimStart())?.[0] === '\r' ? '\r' : '\n';
  const width = delimiter => Papa.parse(text.trimStart().slice(0, 1 << 16), {delimiter, newline, preview: 1}).data[0]?.length;
  const delimiter = [',', ';', '\t', '|'].reduce((best, each) => (width(each) > width(best) ? each : best));
  let line = 1, offset = 0;
  Papa.parse(text, {delimiter, newline, fastMode: false, step: ({data: cells, errors, meta}) => {
    const source = text.slice(offset, meta.cursor), lastLine = line + countBreaks(source.replace(/\r?\n$|\r$/, ''));
    if (source.endsWith('\r\n') && source.endsWith(`${cells.at(-1)}\n`)) cells.push(cells.pop().replace(/\r$/, ''));
    if (source.trim() !== '') accept(cells, {line, lastLine}, errors[0]);
    [line, offset] = [lastLine + 1, meta.cursor];
  }});
}

function parseCsv(text) {
  const records = [];
  let columns, named;
  splitCsv(text, (cells, lines, error) => {
    const following = lines.lastLine - lines.line;
    const consequence = following > 0 ? ` Until that is corrected, the rows in the following lines (${number(following)}) cannot be read either.` : '';
    const problem = error && `A quoted value is not closed, or has a quote that is not doubled.${consequence}`;
    if (!columns) {
      named = new Set(cells.map(cell => cell.trim()));
      columns = cells.map((cell, i) => cell.trim() || `column_${i + 1}`);
      const invalid = problem ?? (columns.length > MAX_COLUMNS ? `It has more than ${number(MAX_COLUMNS)} columns.` : null);
      const repeated = !invalid && columns.find((name, i) => columns.indexOf(name) < i);
      if (invalid || repeated) throw new Error(`Line ${lines.line} must name the columns. ${invalid ?? `It has ${excerpt(repeated)} twice.`}`);
    } else if (problem || cells.length !== columns.length) {
      const expected = columns.length === 1 ? '1 column' : `${columns.length} columns`;
      const hint = cells.length > columns.length ? ' A value that contains the separator must be in double quotes.' : '';
      addRecord(records, {...lines, problem: problem ?? `The header has ${expected}, but this row has ${cells.length}.${hint}`});
    } else {
      addRecord(records, {...lines, entries: cells.map((cell, i) => [columns[i], cell]).filter(([, cell]) => cell !== '')});
    }
  });
  // Spreadsheets often end with columns that have neither a name nor values.
  records.forEach(({entries}) => entries?.forEach(([name]) => named.add(name)));
  return {isCsv: true, columns: columns?.filter(name => named.has(name)), records};
}

function parseJsonLines(text) {
  const records = [], columns = new Set();
  if (/^\s*\[/.test(text)) throw new Error(`The file is a JSON array, but must have one object on each line. ${USE_THE_COMMAND}`);
  text.split('\n').forEach((source, index) => {
    if (source.trim() === '') return;
    const record = {line: index + 1, lastLine: index + 1};
    try {
      const value = parseExactly(source);
      if (isObject(value)) record.entries = Object.entries(value);
      else record.problem = 'It is not a JSON object.';
    } catch (error) {
      record.problem = `It is not JSON: ${error.message.replace(/ \(line \d+ column \d+\)/, '')}`;
    }
    record.entries?.forEach(([name]) => columns.add(name));
    addRecord(records, record);
  });
  if (columns.size > MAX_COLUMNS) throw new Error(`The file has more than ${number(MAX_COLUMNS)} different keys.`);
  return {isCsv: false, columns: [...columns], records};
}

/** Returns the {columns, records} of a file, whose records have the `entries` of their columns. Rejects if no row can be read. */
export async function readTable(file, encoding) {
  const parse = /\.(csv|tsv)$/i.test(file.name) ? parseCsv : /\.(jsonl|ndjson|json)$/i.test(file.name) && parseJsonLines;
  if (!parse) throw new Error('The name of the file must end with .csv, .tsv, .jsonl or .ndjson. Use elanus import for other formats.');
  if (file.size > MAX_FILE_BYTES) throw new Error(`The file is larger than ${bytes(MAX_FILE_BYTES)}. ${USE_THE_COMMAND}`);
  parseExactly('0'); // Fails in an old browser.
  const table = parse(decode(new Uint8Array(await file.arrayBuffer()), encoding));
  if (table.records.length === 0) throw new Error(`The file has no rows${table.isCsv ? ' below its header' : ''}.`);
  return table;
}

/** Converts a CSV cell or a JSON value for a field. The server checks the types that are not known here. */
function convert(field, value, isCsv) {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  const invalid = expected => new Error(`${field.name} must be ${expected}, but is ${excerpt(text)}.`);
  if (api.isText(field)) {
    if (isObject(value) || Array.isArray(value)) throw invalid('a string');
    const limit = api.paramOf(field, 'max_length') || Infinity, length = byteLength(text);
    if (length > limit) throw new Error(`${field.name} has ${number(length)} bytes, but at most ${number(limit)} are allowed.`);
    return text;
  }
  if (field.type in INTEGER_BITS) {
    const digits = /^([+-]?\d+)(\.0*)?$/.exec(text.trim())?.[1];
    if (!digits || !fits(digits, INTEGER_BITS[field.type])) throw invalid(`an integer of ${INTEGER_BITS[field.type]} bits`);
    return JSON.rawJSON(String(BigInt(digits)));
  }
  if (['Float', 'Double'].includes(field.type)) {
    if (!/^[+-]?[\d.]+(e[+-]?\d+)?$/i.test(text.trim()) || !Number.isFinite(Number(text))) throw invalid('a number such as 2.5');
    return Number(text);
  }
  if (field.type === 'Bool') {
    if (!BOOLEANS.has(text.trim().toLowerCase())) throw invalid('true or false');
    return BOOLEANS.get(text.trim().toLowerCase());
  }
  let parsed = value;
  try {
    if (isCsv && (field.type === 'JSON' || /^\s*[[{]/.test(text))) parsed = parseExactly(text);
  } catch {
    throw invalid('JSON');
  }
  const dimension = api.dimensionOf(field);
  if (field.type === 'FloatVector' && Array.isArray(parsed) && parsed.length !== dimension) throw invalid(`a list of ${dimension} numbers`);
  // The REST API parses a string in a JSON field.
  return field.type === 'JSON' ? JSON.stringify(parsed) : parsed;
}

/** Returns the CSV columns that have only numbers or only booleans. A leading zero, as in a postal code, makes a column text. */
function typedColumns({isCsv, columns, records}) {
  const isNumber = text => /^-?(0|[1-9]\d{0,18})(\.\d+)?$/.test(text) && (text.includes('.') || fits(text, 64));
  const kinds = new Map(columns.map(name => [name, new Set()]));
  for (const {entries = []} of isCsv ? records : []) {
    entries.forEach(([name, text]) => kinds.get(name)?.add(isNumber(text) ? 'number' : /^(true|false)$/.test(text) ? 'boolean' : 'text'));
  }
  return new Set(columns.filter(name => kinds.get(name).size === 1 && !kinds.get(name).has('text')));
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

/** Returns the fields that a row may have. */
function inputFields(collection) {
  const acceptsKeys = api.isEnabled(collection, 'allow_insert_auto_id');
  const acceptsOutputs = api.isEnabled(collection, 'collection.function.allowInsertNonBM25FunctionOutputs');
  return [...collection.fields, ...collection.structFields]
    .filter(field => (acceptsKeys || !field.autoId) && (acceptsOutputs || !field.isFunctionOutput));
}

const isRequired = field => !api.isOptional(field) && !field.autoId && !field.isFunctionOutput;

/**
 * Matches the columns of a table with the fields of a collection. `sources` maps a required field to a column with another name.
 * Returns the names of the required fields that are `missing` under their own name, the `others` of the columns, and a `problem`.
 */
export function matchColumns({columns}, collection, sources) {
  const fields = inputFields(collection), isField = name => fields.some(field => field.name === name);
  const missing = fields.filter(field => isRequired(field) && !columns.includes(field.name)).map(field => field.name);
  const others = columns.filter(name => !isField(name)), dynamic = others.filter(name => ![...sources.values()].includes(name));
  const generated = dynamic.find(name => name === '$meta' || collection.fields.some(field => field.name === name));
  const unmatched = missing.filter(name => !sources.get(name));
  let problem;
  if (unmatched.length > 0) problem = `The file has no column ${unmatched.map(excerpt).join(' or ')}, which every row needs.`;
  else if (generated) problem = `The server computes ${excerpt(generated)}. Remove or rename that column.`;
  else if (dynamic.length > 0 && !collection.enableDynamicField) problem = `The collection has no field ${dynamic.map(excerpt).join(' or ')}.`;
  return {missing, others, dynamic, problem};
}

/**
 * Returns a record with the `json`, the `size` and the `key` of each row. If the collection both generates and accepts primary keys,
 * a row without one gets a hash of its content, so that it is recognized when the file is added again.
 */
export function toRows(table, collection, sources) {
  const fields = new Map(inputFields(collection).map(field => [field.name, field]));
  const required = [...fields.values()].filter(isRequired), keyField = fields.get(api.keyField(collection));
  const embedded = new Set(api.embeddedFields(collection)), typed = typedColumns(table);
  const renamed = new Map([...sources].map(([name, column]) => [column, name]));
  const linesByKey = new Map(), copies = new Map();
  const toRow = ({line, entries}) => {
    const row = new Map();
    for (const [column, value] of entries) {
      const name = renamed.get(column) ?? column, field = fields.get(name);
      if (!field) row.set(name, typed.has(column) ? parseExactly(value) : value);
      else if (value !== null) row.set(name, convert(field, value, table.isCsv));
      else if (field.nullable) row.set(name, null);
    }
    for (const field of required) {
      const mayBeEmpty = field.type === 'VarChar' && !field.primaryKey && !embedded.has(field.name);
      if (mayBeEmpty && table.isCsv && !row.has(field.name)) row.set(field.name, '');
      const value = embedded.has(field.name) ? row.get(field.name)?.trim() : row.get(field.name);
      if (!row.has(field.name) || (value === '' && !mayBeEmpty)) throw new Error(`${field.name} has no value.`);
    }
    if (keyField && !row.has(keyField.name)) {
      // Not the converted values, whose types depend on the other rows.
      const content = hash(entries.map(([column, value]) => JSON.stringify([renamed.get(column) ?? column, value])).sort().join());
      copies.set(content, (copies.get(content) ?? 0) + 1);
      row.set(keyField.name, convert(keyField, String(hash(`${content} ${copies.get(content)}`))));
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
      return {...record, problem: error.message};
    }
  });
}
