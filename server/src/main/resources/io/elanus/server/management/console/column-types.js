// The rule for the type of a column, which is that of `elanus import`: a column has numbers only if no two different values merge
// and no digit is lost. The examples in cli/src/test/resources/column-types.json bind both. Numbers are JSON.rawJSON objects.

import {parseExactly} from './values.js';

/** The spellings of a missing value that pandas, R, Excel and databases write. */
const NULL_MARKERS = new Set(['', 'na', 'n/a', '#n/a', '#na', '<na>', 'nan', '-nan', 'null', 'none', '#div/0!', '#value!', '#ref!', '#num!',
  '#name?', '#null!', '\\n']);

const MAX_NUMBER_CHARS = 400;

/** Spreadsheets round larger integers when they write them as fractions, as in 1.23457E+15. */
const MAX_WHOLE_FRACTION = 1e11;

const numberPattern = (fraction, grouping) => new RegExp(String.raw`^[-−]?(?=\.?\d)`
  + String.raw`(?:0|[1-9]\d*|[1-9]\d{0,2}([${grouping}'’ \u00a0\u202f])\d{3}(?:\1\d{3})*)?(${fraction}(?:[eE][-+]?\d{1,3})?|[eE][-+]\d{1,3})?$`);

/** The numbers with each decimal mark. Codes such as 007, +49 and 12E3 are none. */
const NUMBERS = {'.': numberPattern(String.raw`\.\d*`, ','), ',': numberPattern(String.raw`(?<=\d),\d+`, '.')};

/** Both a fraction and a number of thousands. */
const AMBIGUOUS = /^[-−]?[1-9]\d{0,2}([.,])\d{3}$/;

/** Both a fraction and a list of integers. */
const LIST_LIKE = /^[-−]?\d+(,(0|[1-9]\d*))?$/;

/** Telephone numbers and addresses look like hundreds of millions. */
const GROUPED_CODE = /^\d{3}([ .]\d{3}){2,4}$/;

/** NumPy prints only the ends of an array of more than 1,000 numbers. */
const SHORTENED = /^\[[-+\d.e\s]{1,99}\s\.\.\.\s[-+\d.e\s]{1,99}]$/;

/** An element of a list, as NumPy 2 prints it. */
const NUMPY_SCALAR = /np\.\w{1,9}\((\S{1,40}?)\),?/g;

export const isNullMarker = cell => cell.length < 40 && NULL_MARKERS.has(cell.trim().toLowerCase());
export const isInteger = digits => /^-?\d+$/.test(digits);
export const fitsBits = (digits, bits) => digits.length <= 40 && BigInt.asIntN(bits, BigInt(digits)) === BigInt(digits);

/** Returns whether the nearest Double gives the JSON number `digits` again, if it is printed with as many digits. */
export function fitsDouble(digits) {
  const significant = text => text.replace(/e.*|\D/gi, '').replace(/^0+|0+$/g, ''), rounded = Number(digits);
  if (digits.length > MAX_NUMBER_CHARS || !Number.isFinite(rounded)) return false;
  if (isInteger(digits)) return BigInt(rounded) === BigInt(digits);
  const wanted = significant(digits);
  return wanted === '' || [undefined, Math.min(100, wanted.length - 1)].some(places => significant(rounded.toExponential(places)) === wanted);
}

/** Returns whether the JSON number `digits` is an integer, or one such as 7.0, as pandas writes the integers beside nulls. */
export const isWhole = digits =>
  isInteger(digits) || (Number.isInteger(Number(digits)) && Math.abs(Number(digits)) < MAX_WHOLE_FRACTION && fitsDouble(digits));

function readNumber(text, mark) {
  const match = text.length <= MAX_NUMBER_CHARS && NUMBERS[mark].exec(text);
  if (!match) return undefined;
  const [, grouping = '', fraction] = match;
  const digits = text.replaceAll(grouping, '').replace(mark, '.').replace('−', '-').replace(/(?<!\d)\./, '0.').replace(/\.(?!\d)/, '.0');
  return fraction || fitsBits(digits, 64) ? JSON.rawJSON(digits) : undefined;
}

/** Reads JSON, or numbers that are separated by white space, as NumPy prints them. */
function readContainer(text) {
  try {
    return parseExactly(text);
  } catch {
    const plain = text.replace(NUMPY_SCALAR, ' $1 ');
    const numbers = /^\[[^,]*]$/.test(plain) ? plain.slice(1, -1).trim().split(/\s+/).map(each => readNumber(each, '.')) : undefined;
    return numbers?.every(Boolean) ? numbers : undefined;
  }
}

/** Returns the value that a cell stands for, which is the cell unless it looks like another. Without a decimal `mark`, either will do. */
export function parseCell(cell, mark) {
  const text = cell.trim();
  if (/^(true|false)$/i.test(text)) return text.length === 4;
  if (/^[[{]/.test(text)) return readContainer(text) ?? cell;
  return (mark ? readNumber(text, mark) : readNumber(text, '.') ?? readNumber(text, ',')) ?? cell;
}

/** Returns the narrowest type of a JSON value. */
export function typeOf(value) {
  if (JSON.isRawJSON(value)) return !isInteger(value.rawJSON) ? 'Double' : fitsBits(value.rawJSON, 64) ? 'Int64' : 'JSON';
  return {string: 'VarChar', boolean: 'Bool'}[typeof value] ?? (Array.isArray(value) ? 'Array' : 'JSON');
}

/** Returns a fraction without its trailing zeros, or undefined for another number. */
const stemOf = text => /^([^eE]*[.,]\d*[1-9])0*$/.exec(text)?.[1];

/** What the values of one column have in common. */
class Profile {
  /** The {line, value} of the first value. */
  first;

  /** The {line, value} of the first value that keeps the column from having numbers. */
  stray;

  /** Whether all numbers are whole. */
  isWhole = true;

  /** The decimal marks that the numbers show. */
  marks = new Set();

  /** Whether each number could also be a list of integers. */
  isListLike = true;

  #table;
  #isKey;
  #types = new Set();
  #ambiguous = new Set();
  #spellings = new Map();
  #inexact;
  #firstWithComma;
  #counts = {values: 0, numbers: 0, codes: 0};

  /** `table` has `isCsv`, the chosen `mark`, and in the end `hasSemicolons` and the `marks` of all columns of numbers. */
  constructor(name, table) {
    [this.#table, this.#isKey] = [table, name.toLowerCase() === 'id'];
  }

  add(raw, line) {
    const {isCsv, mark} = this.#table, cell = {line, value: raw};
    if (raw === null || (isCsv && isNullMarker(raw))) return;
    const text = isCsv ? raw.trim() : '', value = isCsv ? parseCell(text, mark) : raw;
    let type = SHORTENED.test(text) ? 'Array' : typeOf(value);
    this.first ??= cell;
    this.#counts.values++;
    if (JSON.isRawJSON(value)) {
      const stem = stemOf(text), separator = !mark && AMBIGUOUS.exec(text)?.[1];
      this.#counts.numbers++;
      if (stem && !this.#spellings.has(stem)) this.#spellings.set(stem, text);
      if (this.firstSpelling(text) !== text) type = 'VarChar';
      if (separator) this.#ambiguous.add(separator);
      else this.#addNumber(value.rawJSON, text, cell);
      if (type === 'Double' && (separator || (this.#isKey && isWhole(value.rawJSON)))) type = 'Int64';
    }
    if (type === 'VarChar') this.stray ??= cell;
    this.#types.add(type);
  }

  #addNumber(digits, text, cell) {
    const separator = /([.,])[^.,]*$/.exec(text)?.[1];
    // A separator that occurs twice groups thousands.
    if (separator) this.marks.add((separator === '.') === (text.indexOf(separator) === text.lastIndexOf(separator)) ? '.' : ',');
    if (this.marks.has(',')) this.#firstWithComma ??= cell;
    if (!fitsDouble(digits)) this.#inexact ??= cell;
    if (GROUPED_CODE.test(text)) this.#counts.codes++;
    this.isListLike &&= LIST_LIKE.test(text);
    this.isWhole &&= isWhole(digits);
  }

  /** Returns `text` with the trailing zeros that the column first had for that fraction. The versions 1.1 and 1.10 differ only in those. */
  firstSpelling(text) {
    return this.#spellings.get(stemOf(text)) ?? text;
  }

  /** Makes the column text if its numbers contradict each other or are codes, and returns whether it has only numbers. */
  settle() {
    const {codes, values} = this.#counts;
    if (this.marks.size > 1 || (codes > 0 && codes === values)) this.keepAsText();
    return this.#hasOnly('Int64', 'Double');
  }

  keepAsText() {
    this.#types.add('VarChar');
    this.stray ??= this.#firstWithComma ?? this.first;
  }

  /** Settles the numbers such as 1.234, once the marks of all columns are known. */
  settleAmbiguous() {
    if ([...this.#ambiguous].some(separator => this.#markFor(separator) === separator)) {
      this.#types.add('Double');
      this.isWhole = false;
    }
    if (this.#table.isCsv && this.#inexact && this.#types.has('Double') && this.#hasOnly('Int64', 'Double')) {
      this.stray = this.#inexact;
      this.#types.add('VarChar');
    }
  }

  /** Other columns never turn a point into a separator of thousands, because coordinates often keep it. */
  #markFor(separator) {
    const {marks, hasSemicolons} = this.#table, only = set => (set.size === 1 ? [...set][0] : undefined);
    if (separator === ',' || this.marks.size === 1) return only(this.marks) ?? only(marks);
    return marks.has(',') || (hasSemicolons && marks.size === 0) ? undefined : '.';
  }

  /** Returns the value of a CSV cell that is not to be text, or undefined if it may be a fraction or thousands. */
  read(cell) {
    const separator = !this.#table.mark && AMBIGUOUS.exec(cell.trim())?.[1], mark = separator ? this.#markFor(separator) : this.#table.mark;
    return separator && !mark ? undefined : parseCell(cell, mark);
  }

  #hasOnly(...types) {
    return this.#types.size > 0 && this.#types.isSubsetOf(new Set(types));
  }

  get hasMostlyNumbers() {
    return 2 * this.#counts.numbers >= this.#counts.values;
  }

  /** The narrowest type that holds all values. Lists keep their values, because only a field can be a vector. */
  get type() {
    const single = ['Bool', 'Int64', 'VarChar', 'Array'].find(type => this.#hasOnly(type));
    if (single) return single;
    if (this.#hasOnly('Int64', 'Double') && !this.#inexact) return 'Double';
    return this.#table.isCsv && (this.#types.size === 0 || this.#types.has('VarChar')) ? 'VarChar' : 'JSON';
  }
}

/** Returns a Map from the columns of a table to their profiles. `mark` is the decimal mark, if the user has chosen one. */
export function profileColumns({isCsv, delimiter, columns, records}, mark) {
  const shared = {isCsv, mark, hasSemicolons: delimiter === ';'};
  const profiles = new Map(columns.map(name => [name, new Profile(name, shared)]));
  records.forEach(({line, entries}) => entries?.forEach(([name, value]) => profiles.get(name).add(value, line)));
  const numeric = [...profiles.values()].filter(profile => profile.settle());
  const withCommas = numeric.filter(profile => profile.marks.has(',')), hasPoints = numeric.some(profile => profile.marks.has('.'));
  // 1,2 is a list as much as a fraction, unless the file shows that it has decimal commas.
  if (!mark && withCommas.every(profile => profile.isListLike) && (hasPoints || !shared.hasSemicolons)) {
    withCommas.forEach(profile => profile.keepAsText());
  }
  shared.marks = new Set(numeric.filter(profile => profile.settle()).flatMap(profile => [...profile.marks]));
  profiles.forEach(profile => profile.settleAmbiguous());
  return profiles;
}
