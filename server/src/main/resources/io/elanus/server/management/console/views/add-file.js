// The dialog that adds the rows of a file to a collection, and reports what has become of each line.

import {Dialog} from '../actions.js';
import {examine, planColumns} from '../columns.js';
import {ENCODINGS, isCsvFile} from '../files.js';
import {ModelOffer, localModelOf, useModel} from '../models.js';
import {useLeaveQuestion} from '../navigation.js';
import {toRows} from '../rows.js';
import {Alert, Field, PagedTable, Progress, html, number, useEffect, useLoad, useMemo, useState} from '../ui.js';
import {Upload} from '../upload.js';
import {Columns, ReadOptions, ShapeOptions} from './file-options.js';

const MAX_SHOWN_RANGES = 12;
const OUTCOMES = [
  ['Stored', ['stored']],
  ['Skipped, because the primary key exists', ['existing']],
  ['Possibly stored, but not confirmed', ['unknown']],
  ['Not stored, because of a problem', ['invalid', 'rejected']],
  ['Not stored yet', ['pending']],
];

const rowCount = count => `${number(count)} ${count === 1 ? 'row' : 'rows'}`;
const span = ({line, lastLine}) => (line === lastLine ? `${line}` : `${line}–${lastLine}`);

/** Shows the lines of the rows that have one of `states`, as in "lines 2–40, 42". */
function Lines({rows, states}) {
  const ranges = [];
  rows.forEach(({state, line, lastLine}, i) => {
    if (!states.includes(state)) return;
    if (states.includes(rows[i - 1]?.state)) ranges.at(-1).lastLine = lastLine;
    else ranges.push({line, lastLine});
  });
  const text = ranges.map(span).join(', ');
  return ranges.length <= MAX_SHOWN_RANGES
    ? `${/\D/.test(text) ? 'lines' : 'line'} ${text}`
    : html`<details><summary>${number(ranges.length)} ranges of lines</summary>${text}</details>`;
}

const Outcomes = ({rows, countOf}) => html`
  <ul class="outcomes" aria-label="Result">
    ${OUTCOMES.filter(([, states], i) => i === 0 || countOf(states) > 0).map(([title, states]) => html`
      <li><strong>${title}:</strong> ${rowCount(countOf(states))}${countOf(states) > 0 && html`, <${Lines} rows=${rows} states=${states} />`}</li>`)}
  </ul>`;

export function AddFile({db, collection, session, onClose}) {
  const [{file, options, version}, setSource] = useState({options: {encoding: ENCODINGS[0]}, version: 0});
  const [choices, setChoices] = useState(new Map());
  const [{phase, error}, setRun] = useState({phase: 'new'});
  const [, setChanges] = useState(0);
  const model = useModel(localModelOf(collection).request);
  const read = useLoad(async () => (file ? examine(db, collection, file, options) : null), [version]), table = read.data;
  const {plan, upload} = useMemo(() => {
    if (!table) return {};
    const planned = planColumns(table, collection, choices);
    const redraw = () => setChanges(changes => changes + 1);
    return {plan: planned, upload: planned.problem ? null : new Upload(db, collection, toRows(table, collection, planned.columns), redraw)};
  }, [table, choices]);
  const isNew = phase === 'new', isRunning = ['running', 'stopping'].includes(phase);
  useEffect(() => () => upload?.stop(), [upload]);
  useLeaveQuestion(isRunning && 'Stop the upload and leave? The rows that have been sent remain stored.');
  // No choice carries over to another file, whose values it could change.
  const chooseFile = next => {
    setSource({file: next, options: {encoding: ENCODINGS[0]}, version: version + 1});
    setChoices(new Map());
    setRun({phase: 'new'});
  };
  const setOptions = changes => setSource({file, options: {...options, ...changes}, version: version + 1});
  const start = () => {
    setRun({phase: 'running'});
    upload.run().then(() => setRun({phase: 'ended'}), failure => setRun({phase: 'ended', error: failure}))
      .then(() => dispatchEvent(new Event('action-done')));
  };
  const stop = () => {
    upload.stop();
    setRun({phase: 'stopping'});
  };
  const rows = upload?.rows ?? [], countOf = states => rows.reduce((count, row) => count + states.includes(row.state), 0);
  const suppliedKey = collection.fields.find(field => field.autoId && table?.columns.includes(field.name));
  const problems = rows.filter(row => row.problem);
  const valid = rows.length - countOf(['invalid']), unsent = countOf(['pending', 'unknown']), remaining = unsent + countOf(['rejected']);
  return html`
    <${Dialog} title="Add the rows of a file" isWide isLocked=${isRunning} onSubmit=${event => event.preventDefault()} onClose=${onClose}>${close => html`
      <fieldset class="toolbar" disabled=${isRunning}>
        <${Field} label="CSV with a header, or JSON Lines" wide>
          <input type="file" accept=".csv,.tsv,.jsonl,.ndjson,.json" onClick=${event => void (event.target.value = '')}
                 onChange=${event => chooseFile(event.target.files[0])} />
        <//>
      </fieldset>
      ${file && isNew && html`<${ReadOptions} isCsv=${isCsvFile(file)} options=${options} onChange=${setOptions} />`}
      <${ModelOffer} model=${model} session=${session}>Rows cannot be added until the model that embeds them is installed.<//>
      <${Alert} error=${read.error} />
      ${file && !table && !read.error && html`<p class="muted" role="status">Reading the file…</p>`}
      ${plan && isNew && html`<${Columns} table=${table} plan=${plan} problems=${problems} choices=${choices} onChange=${setChoices} />`}
      ${upload && isNew && html`
        <p role="status">
          ${file.name} has ${rowCount(rows.length)}${problems.length > 0 && `, of which ${number(problems.length)} cannot be stored`}. Nothing is stored yet.
          ${valid > 0 && !upload.hasKeys && ' This collection generates its primary keys, so a file that is added twice is stored twice.'}
          ${upload.hasKeys && suppliedKey && ` The column ${suppliedKey.name} replaces the generated primary key, so a row is skipped if another has its
            value. Rename the column to keep it as an ordinary value.`}
        </p>`}
      ${isRunning && html`<${Progress} value=${valid - unsent} max=${valid} label="${number(valid - unsent)} of ${rowCount(valid)}" />`}
      <${Alert} error=${error} />
      ${phase === 'ended' && html`<${Outcomes} rows=${rows} countOf=${countOf} />`}
      ${problems.length > 0 && html`<div class="problems"><${PagedTable} rows=${problems} columns=${[['Line', span, 'key'], ['Problem', row => row.problem]]} /></div>`}
      ${isNew && html`<${ShapeOptions} problems=${table?.records ?? [read.error ?? {}]} options=${options} onChange=${setOptions} />`}
      <div class="buttons">
        ${isRunning
          ? html`<button key="stop" type="button" disabled=${phase === 'stopping'} onClick=${stop}>Stop</button>`
          : html`<button key="close" type="button" onClick=${close}>${isNew ? 'Cancel' : 'Close'}</button>`}
        ${(phase !== 'ended' || remaining > 0) && html`
          <button key="add" type="button" class=${phase === 'ended' && unsent === 0 ? '' : 'primary'} onClick=${start}
                  disabled=${isRunning || remaining === 0 || model.isMissing || model.isPending}>
            ${phase === 'ended' ? `${unsent > 0 ? 'Continue with' : 'Retry'} ${rowCount(remaining)}` : `Add ${upload ? rowCount(valid) : 'rows'}`}
          </button>`}
      </div>`}
    <//>`;
}
