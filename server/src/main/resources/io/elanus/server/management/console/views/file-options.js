// The choices of the dialog that adds a file: how the file is read, and what becomes of each column.

import {DYNAMIC_TYPES, isSameKind} from '../columns.js';
import {ENCODINGS} from '../files.js';
import {convert} from '../rows.js';
import {excerpt} from '../text.js';
import {Alert, Select, Table, html, number} from '../ui.js';

const DETECT = 'Detect';
const MARKS = {[DETECT]: undefined, Point: '.', Comma: ','};
const SKIPPED_LINES = [DETECT, ...Array(21).keys()];
const SHAPE_OPTIONS = {
  fillsShortRows: 'Fill short rows with nulls',
  hasPlainQuotes: 'Read quotes as ordinary characters',
  keepsDoubtfulRows: 'Keep rows that look like totals, units or several rows',
};

const Checkbox = ({isChecked, onChange, children}) => html`
  <label class="check"><input type="checkbox" checked=${Boolean(isChecked)} onChange=${event => onChange(event.target.checked)} />${children}</label>`;

export const ReadOptions = ({isCsv, options, onChange}) => html`
  <div class="toolbar">
    <${Select} label="Encoding" value=${options.encoding} options=${ENCODINGS} onChange=${encoding => onChange({encoding})} />
    ${isCsv && html`
      <${Select} label="Lines above the header" value=${options.skippedLines ?? DETECT} options=${SKIPPED_LINES}
                 onChange=${next => onChange({skippedLines: next === DETECT ? undefined : Number(next)})} />
      <${Select} label="Decimal mark" value=${Object.keys(MARKS).find(name => MARKS[name] === options.mark)} options=${Object.keys(MARKS)}
                 onChange=${next => onChange({mark: MARKS[next]})} />`}
  </div>`;

/** Shows the options that are set, or that are among the `remedies` of one of the `problems`. */
export const ShapeOptions = ({problems, options, onChange}) => Object.entries(SHAPE_OPTIONS)
  .filter(([name]) => name in options || problems.some(problem => problem.remedies?.includes(name)))
  .map(([name, label]) => html`<${Checkbox} key=${name} isChecked=${options[name]} onChange=${next => onChange({[name]: next})}>${label}<//>`);

/** Returns the first value of a column as it will be stored, or nothing if its line is among the problems. */
function firstValue(column, isCsv) {
  try {
    return column.profile.first && excerpt(convert(column, column.profile.first.value, isCsv));
  } catch {
    return undefined;
  }
}

function explainType({field, type, storedType, profile: {type: detected, stray, hasMostlyNumbers}}) {
  if (storedType) {
    return isSameKind(type, storedType) ? 'As in the collection' : `The collection has ${storedType} values under this key. A filter finds only one type.`;
  }
  return !field && type === 'VarChar' && detected === type && stray && hasMostlyNumbers
    && `Not a number, because line ${number(stray.line)} has ${excerpt(stray.value)}`;
}

/** Shows the result of planColumns, and calls `onChange` with new `choices`. */
export function Columns({table, plan: {columns, missing, others, problem}, problems, choices, onChange}) {
  const withChoice = (map, name, changes) => new Map(map).set(name, {...map.get(name), ...changes});
  const sourceOf = field => columns.find(column => column.field === field)?.name ?? '';
  const fill = (field, name) => onChange(withChoice(withChoice(choices, sourceOf(field), {fills: undefined}), name, {fills: field.name}));
  const convertible = new Set(problems.map(row => row.convertible));
  const typeCell = column => html`
    ${column.field ? column.type : html`
      <select aria-label="Type of ${column.name}" value=${column.type}
              onChange=${event => onChange(withChoice(choices, column.name, {type: event.target.value, converts: false}))}>
        ${DYNAMIC_TYPES.map(type => html`<option>${type}</option>`)}
      </select>`}
    <small>${explainType(column)}</small>
    ${(column.converts || convertible.has(column.name)) && html`
      <${Checkbox} isChecked=${column.converts} onChange=${converts => onChange(withChoice(choices, column.name, {converts}))}>
        Convert the values of ${column.name}
      <//>`}`;
  const shown = [
    ['Column', column => column.name],
    ['Stored in', ({field}) => (field ? `Field ${field.name}` : 'Dynamic key')],
    ['Type', typeCell],
    ['First value', column => firstValue(column, table.isCsv)],
  ];
  return html`
    ${table.notes.map(note => html`<small>${note}</small>`)}
    ${missing.length > 0 && others.length > 0 && html`
      <div class="toolbar">
        ${missing.map(field => html`
          <${Select} label="Column for ${field.name}" value=${sourceOf(field)} options=${['', ...others]} onChange=${name => fill(field, name)} />`)}
      </div>`}
    <${Alert} error=${problem && new Error(problem)} />
    ${!problem && table.stored.error && html`
      <p class="warning" role="note">The dynamic keys get the types of this file, because the stored ones cannot be read: ${table.stored.error.message}</p>`}
    ${!problem && html`<section class="column-types" aria-label="Columns"><${Table} rows=${columns} columns=${shown} /></section>`}`;
}
