// Reads a CSV or JSON Lines file into a table. Each of its records has its first and last line, and either `entries` or a `problem`.

import {MAX_COLUMNS, parseCsv} from './csv.js';
import {countBreaks} from './text.js';
import {bytes, number} from './ui.js';
import {parseExactly} from './values.js';

const MAX_FILE_BYTES = 32 << 20, MAX_ROWS = 100_000;
const USE_THE_COMMAND = 'Use elanus import for it.';

export const ENCODINGS = ['UTF-8', 'UTF-16LE', 'UTF-16BE', 'windows-1250', 'windows-1251', 'windows-1252', 'windows-1253', 'windows-1254',
  'windows-1255', 'windows-1256', 'windows-1257', 'ISO-8859-2', 'ISO-8859-15', 'KOI8-R', 'macintosh', 'GB18030', 'Big5', 'Shift_JIS', 'EUC-JP', 'EUC-KR'];

export const isCsvFile = file => /\.(csv|tsv)$/i.test(file.name);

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

function parseJsonLines(text) {
  const records = [], columns = new Set();
  if (/^\s*\[/.test(text)) throw new Error(`The file is a JSON array, but must have one object on each line. ${USE_THE_COMMAND}`);
  text.split('\n').forEach((source, index) => {
    if (source.trim() === '') return;
    const record = {line: index + 1, lastLine: index + 1};
    try {
      const value = parseExactly(source);
      if (/^\s*{/.test(source)) record.entries = Object.entries(value);
      else record.problem = 'It is not a JSON object.';
    } catch (error) {
      record.problem = `It is not JSON: ${error.message.replace(/ \(line \d+ column \d+\)/, '')}`;
    }
    record.entries?.forEach(([name]) => columns.add(name));
    addRecord(records, record);
  });
  if (columns.size > MAX_COLUMNS) throw new Error(`The file has more than ${number(MAX_COLUMNS)} different keys.`);
  return {isCsv: false, columns: [...columns], records, notes: []};
}

/**
 * Returns the {isCsv, columns, records, notes} of a file. The `options` are the `encoding` and those of parseCsv.
 * Rejects if no row can be read.
 */
export async function readTable(file, options) {
  if (!isCsvFile(file) && !/\.(jsonl|ndjson|json)$/i.test(file.name)) {
    throw new Error('The name of the file must end with .csv, .tsv, .jsonl or .ndjson. Use elanus import for other formats.');
  }
  if (file.size > MAX_FILE_BYTES) throw new Error(`The file is larger than ${bytes(MAX_FILE_BYTES)}. ${USE_THE_COMMAND}`);
  parseExactly('0'); // Fails in an old browser.
  const text = decode(new Uint8Array(await file.arrayBuffer()), options.encoding);
  const table = isCsvFile(file) ? parseCsv(text, {...options, isTsv: /\.tsv$/i.test(file.name)}, addRecord) : parseJsonLines(text);
  if (table.records.length === 0) throw new Error(`The file has no rows${table.isCsv ? ' below its header' : ''}.`);
  return table;
}
