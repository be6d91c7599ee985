// Finds the table in a CSV file as `elanus import` does, except that the table must have a header.

import {isNullMarker, parseCell} from './column-types.js';
import {countBreaks, excerpt} from './text.js';
import {number} from './ui.js';

export const MAX_COLUMNS = 1000;
const PEEK_CHARS = 1 << 16, MAX_COMMENT_LINES = 1000, MAX_TITLE_LINES = 10, TITLE_PROBE_ROWS = 10, HEADER_PROBE_ROWS = 100;

/** `#` alone names a column of row numbers. `sep=` tells Excel the delimiter. */
const COMMENT = /^(#(?![,;|])|sep=.$)/;
const DATE = /^\d{1,4}[-/.]\d{1,2}[-/.]\d{1,4}([ T].*)?$/;
const TOTAL = /^((grand )?totals?|sum|summe|gesamt|итого|合计|总计|合計):?$/iu;

/** The clients of databases print dashes below the header, and a count below the rows. */
const UNDERLINE = /^(?=.*--)[-+: ]+$/, ROW_COUNT = /^\(\d+ rows?( affected)?\)$/;

const linesOf = text => text.slice(0, PEEK_CHARS).split(/\r\n|\n|\r/);
const count = (text, character) => text.split(character).length - 1;
const filled = cells => cells.filter(cell => cell.trim() !== '');
const isTyped = cell => typeof parseCell(cell) !== 'string' || DATE.test(cell);
const isMissing = cell => isNullMarker(cell) || cell === '?';
const areEqual = (cells, others) => cells.length === others.length && cells.every((cell, i) => cell === others[i]);

/** Returns the settings of Papa Parse for a table that starts with `line`. Its fast mode knows no quotes. */
function formatOf(line, {isTsv, hasPlainQuotes}) {
  const unquoted = line.replace(/"[^"]*"/g, '');
  const delimiter = [isTsv ? '\t' : ',', ',', ';', '\t', '|'].reduce((best, each) => (count(unquoted, each) > count(unquoted, best) ? each : best));
  return {delimiter, newline: '\n', fastMode: Boolean(hasPlainQuotes)};
}

/** Returns the number of words that `first` has above columns of numbers or dates. */
function wordsAboveValues(first, rows) {
  const column = i => rows.filter(row => i < row.length && !isMissing(row[i]) && !areEqual(row, first)).map(row => row[i]);
  return first.filter((cell, i) => !isMissing(cell) && !isTyped(cell) && column(i).length > 0 && column(i).every(isTyped)).length;
}

const isTitle = (values, names) => values < names && (values <= 1 || 2 * values < names);

/** Returns the first rows of `lines`, or none if they have a syntax error. */
function probe(lines, format) {
  const {data, errors} = Papa.parse(lines.filter(line => line !== '').join('\n'), {...format, preview: TITLE_PROBE_ROWS});
  return errors.length > 0 ? [] : data;
}

function isPreamble(lines, [header, ...rows], format) {
  let last = [], hasText = false;
  for (const line of lines) {
    // A line that ends within quotes is part of a row.
    last = line.trim() === '' ? [] : probe([line], format)[0] ?? header;
    const values = filled(last).length;
    if (COMMENT.test(line) ? !hasText && values === header.length : !isTitle(values, filled(header).length)) return false;
    hasText ||= values > 0;
  }
  // Otherwise the last line may be a header that has fewer or more names than the rows need.
  return hasText && (filled(last).length === 0 || lines.at(-1).startsWith('sep=') || (COMMENT.test(lines.at(-1)) && filled(last).length === 1)
    || wordsAboveValues(header, rows) > 0 || (last.length === header.length && last[0].trim() !== '' && ![...last, ...header].some(isTyped)));
}

/** Returns the number of lines of title or comments. In doubt there are none, because a skipped line could be a row. */
function preambleLines(lines, options) {
  for (let i = 0, titles = 0; i < lines.length && i <= MAX_COMMENT_LINES && titles <= MAX_TITLE_LINES; i++) {
    if (lines[i].trim() === '') continue;
    const format = formatOf(lines[i], options), rows = probe(lines.slice(i), format), sizes = rows.map(row => filled(row).length);
    // A few rows of another length are faults of the table, which are reported with their lines.
    // A line that looks like a comment is a header only if all rows fit it.
    const uneven = rows.filter((row, j) => row.length !== rows[0].length && sizes[j] > 0).length;
    // A spreadsheet pads a title with delimiters.
    if (rows.length > 1 && rows[0].length > 1 && !isTitle(sizes[0], Math.max(...sizes))
      && 4 * uneven <= (COMMENT.test(lines[i]) ? 0 : rows.length)) return isPreamble(lines.slice(0, i), rows, format) ? i : 0;
    if (!COMMENT.test(lines[i])) titles++;
  }
  return 0;
}

/** Drops the spaces around values if one follows each delimiter of the header, or of the rows. Elsewhere it may belong to a value. */
function withoutSpacing(text, delimiter) {
  const [header = '', ...rows] = linesOf(text.slice(0, PEEK_CHARS).replace(/"[^"]*"/g, '""')).filter(line => line.includes(delimiter));
  const tight = new RegExp(`[${delimiter}](?! |$)`);
  const isSpaced = lines => lines.some(line => line.includes(`${delimiter} `)) && !lines.some(line => tight.test(line));
  if (!isSpaced([header]) && !(rows.length > 1 && isSpaced(rows))) return text;
  const value = new RegExp(`(?<=^|[${delimiter}]) *(?:("[^"]*(?:""[^"]*)*") *|([^${delimiter}\r\n]*))`, 'gm');
  return text.replace(value, (_, quoted, plain) => quoted ?? plain.trimEnd());
}

/** Calls `accept` with the `cells`, `line`, `lastLine` and syntax `error` of each row that is not empty. */
function split(text, format, line, accept) {
  // With "\n", lines may end with CRLF or LF in the same file.
  const newline = /\r\n|\n|\r/.exec(text.trimStart())?.[0] === '\r' ? '\r' : '\n';
  let offset = 0;
  Papa.parse(text, {...format, newline, step: ({data: cells, errors: [error], meta}) => {
    const source = text.slice(offset, meta.cursor), lastLine = line + countBreaks(source.replace(/\r?\n$|\r$/, ''));
    if (source.endsWith('\r\n') && source.endsWith(`${cells.at(-1)}\n`)) cells.push(cells.pop().replace(/\r$/, ''));
    // Concatenated files keep their byte order marks.
    cells[0] = cells[0].replace(/^\ufeff/, '');
    // A table of one column has "" for a row without a value.
    if (error || filled(cells).length > 0 || source.trim() === '""') accept({cells, line, lastLine, error});
    [line, offset] = [lastLine + 1, meta.cursor];
  }});
}

function quoteProblem({line, lastLine}) {
  const consequence = ` Until that is corrected, the rows in the following lines (${number(lastLine - line)}) cannot be read either.`;
  return `A quoted value is not closed, or has a quote that is not doubled.${lastLine > line ? consequence : ''}`;
}

function namesOf(header) {
  const names = header.cells.map((cell, i) => cell.trim() || `column${i + 1}`);
  const fail = problem => {
    throw Object.assign(new Error(`Line ${header.line} must name the columns. ${problem}`), {remedies: header.error && ['hasPlainQuotes']});
  };
  if (header.error) fail(quoteProblem(header));
  if (names.length > MAX_COLUMNS) fail(`It has more than ${number(MAX_COLUMNS)} columns.`);
  const repeated = names.find((name, i) => names.indexOf(name) < i);
  return repeated ? fail(`It has ${excerpt(repeated)} twice.`) : names;
}

/** Returns whether the first of `rows` rather has units, further names or an underline than data. */
function continuesHeader(header, [second, ...rows]) {
  const hasGapOrUnit = header.includes('') || second.some(cell => /^(|[([].*[)\]])$/.test(cell));
  return UNDERLINE.test(second.join(''))
    || (rows.length > 1 && !second.some(isTyped) && wordsAboveValues(second, rows) > (hasGapOrUnit ? 0 : 1));
}

function isFooter(cells, previous = []) {
  const values = filled(cells);
  return values.length === 1
    ? ROW_COUNT.test(values[0]) || (previous.length > 1 && isTyped(previous[0]) && cells[0].trim() !== '' && !isTyped(cells[0]))
    : TOTAL.test(values[0]?.trim()) && values.some(isTyped);
}

/** Returns a function from the index of one of `rows` to its `problem`, if it has one, with the options that are its `remedies`. */
function shapeChecker({cells: header}, rows, {delimiter, isEnded}, {fillsShortRows, keepsDoubtfulRows}) {
  const sample = rows.slice(0, HEADER_PROBE_ROWS).map(row => row.cells), widest = Math.max(header.length, ...sample.map(cells => cells.length));
  // These differ if lines end with a delimiter.
  const min = header.findLastIndex(name => name.trim() !== '') + 1, max = sample.every(cells => cells.length === widest) ? widest : header.length;
  const spansRows = cell => header.length > 1 && cell.includes('\n') && count(cell, '\t') === count(cell, '\n') * (header.length - 1);
  const doubt = (problem, ...others) => ({problem, remedies: ['keepsDoubtfulRows', ...others]});
  return index => {
    const {cells, error} = rows[index], isLast = index === rows.length - 1;
    const counts = () => `The header has ${header.length === 1 ? '1 column' : `${header.length} columns`}, but this row has ${cells.length}.`;
    if (error) return {problem: quoteProblem(rows[index]), remedies: ['hasPlainQuotes']};
    if (cells.length < min && isLast && !isEnded) return {problem: 'The file seems to be cut off in this row. If it is complete, end it with a line break.'};
    if (!keepsDoubtfulRows) {
      if (delimiter === '\t' && cells.some(spansRows)) return doubt('A quoted value seems to contain whole rows.', 'hasPlainQuotes');
      if (isLast && isFooter(cells, rows[index - 1]?.cells)) return doubt('The last row looks like a total or a note.');
      if (index === 0 && continuesHeader(header, sample)) return doubt('The row looks like units, an underline or a second header.');
    }
    if (cells.length < min && !fillsShortRows) {
      return {problem: `${counts()} A value with a line break must be in double quotes.`, remedies: ['fillsShortRows']};
    }
    const isLong = cells.length > max || cells.slice(header.length).some(cell => cell !== '');
    return isLong ? {problem: `${counts()} A value that contains the separator must be in double quotes.`} : undefined;
  };
}

/**
 * Returns the table in `text`, with `notes` on the lines that it omits. `append` adds a row to a list, and may throw.
 * The `options` are `isTsv`, `skippedLines`, `hasPlainQuotes`, `fillsShortRows` and `keepsDoubtfulRows`.
 */
export function parseCsv(text, options, append) {
  const lines = linesOf(text), skipped = options.skippedLines ?? preambleLines(lines, options), isText = line => line.trim() !== '';
  const body = text.replace(new RegExp(`^(?:[^\r\n]*(?:\r\n|\n|\r|$)){${skipped}}`), '');
  const format = formatOf(linesOf(body).find(isText) ?? '', options), rows = [];
  let header, names = [], repeats = 0;
  split(withoutSpacing(body, format.delimiter), format, skipped + 1, row => {
    if (!header) [header, names] = [row, namesOf(row)];
    // A row could equal a header with fewer names by chance.
    else if (areEqual(row.cells, header.cells) && filled(row.cells).length > 1) repeats++;
    else append(rows, row);
  });
  const problemOf = header && shapeChecker(header, rows, {delimiter: format.delimiter, isEnded: /[\r\n]$/.test(text)}, options);
  // Spreadsheets often end with columns that have neither a name nor values.
  const used = new Set(header?.cells.map(cell => cell.trim()));
  const records = rows.map(({cells, line, lastLine}, index) => {
    const entries = () => cells.map((cell, i) => [names[i], cell]).filter(([name, cell]) => cell !== '' && used.add(name));
    return {line, lastLine, ...problemOf(index) ?? {entries: entries()}};
  });
  const title = lines.slice(0, skipped).find(isText), notes = [];
  if (title) notes.push(`The header is in line ${number(header?.line)}. The lines above it are skipped, starting with ${excerpt(title)}.`);
  if (repeats > 0) notes.push(`The lines that repeat the header (${number(repeats)}) are skipped.`);
  return {isCsv: true, delimiter: format.delimiter, columns: names.filter(name => used.has(name)), records, notes};
}
