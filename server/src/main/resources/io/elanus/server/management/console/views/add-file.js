// The dialog that adds the rows of a file to a collection, and reports what has become of each line.

import {Dialog} from '../actions.js';
import {ENCODINGS, matchColumns, readTable, toRows} from '../files.js';
import {ModelOffer, localModelOf, useModel} from '../models.js';
import {Alert, Field, PagedTable, Progress, Select, html, number, useEffect, useLoad, useState} from '../ui.js';
import {Upload} from '../upload.js';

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

function Columns({match: {missing, others, dynamic, problem}, sources, isLocked, onChange}) {
  const choose = (name, column) => onChange(new Map([...[...sources].filter(([, each]) => each !== column), [name, column]]));
  return html`
    ${missing.length > 0 && others.length > 0 && html`
      <fieldset class="toolbar" disabled=${isLocked}>
        ${missing.map(name => html`
          <${Select} label="Column for ${name}" value=${sources.get(name) ?? ''} options=${['', ...others]} onChange=${column => choose(name, column)} />`)}
      </fieldset>`}
    <${Alert} error=${problem && new Error(problem)} />
    ${!problem && dynamic.length > 0 && html`<small>These columns are not fields, and become dynamic keys: ${dynamic.join(', ').slice(0, 500)}</small>`}`;
}

export function AddFile({db, collection, session, onClose}) {
  const [{file, encoding, sources, version}, setChoice] = useState({encoding: ENCODINGS[0], sources: new Map(), version: 0});
  const [{phase, error}, setRun] = useState({phase: 'new'});
  const [, setChanges] = useState(0);
  const model = useModel(localModelOf(collection).request);
  const read = useLoad(async () => (file ? readTable(file, encoding) : null), [version]), table = read.data;
  const {match, upload} = preactHooks.useMemo(() => {
    if (!table) return {};
    const columns = matchColumns(table, collection, sources);
    const redraw = () => setChanges(changes => changes + 1);
    return {match: columns, upload: columns.problem ? null : new Upload(db, collection, toRows(table, collection, sources), redraw)};
  }, [table, sources]);
  useEffect(() => () => upload?.stop(), [upload]);
  const choose = changes => {
    setChoice({file, encoding, sources: new Map(), version: version + 1, ...changes});
    setRun({phase: 'new'});
  };
  const start = event => {
    event.preventDefault();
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
  const isRunning = ['running', 'stopping'].includes(phase), problems = rows.filter(row => row.problem);
  const valid = rows.length - countOf(['invalid']), unsent = countOf(['pending', 'unknown']), remaining = unsent + countOf(['rejected']);
  return html`
    <${Dialog} title="Add the rows of a file" isWide isLocked=${isRunning} onSubmit=${start} onClose=${onClose}>${close => html`
      <fieldset class="toolbar" disabled=${isRunning}>
        <${Field} label="CSV with a header, or JSON Lines" wide>
          <input type="file" accept=".csv,.tsv,.jsonl,.ndjson,.json" onClick=${event => void (event.target.value = '')}
                 onChange=${event => choose({file: event.target.files[0]})} />
        <//>
        <fieldset disabled=${phase !== 'new'}>
          <${Select} label="Encoding" value=${encoding} options=${ENCODINGS} onChange=${next => choose({encoding: next})} />
        </fieldset>
      </fieldset>
      <${ModelOffer} model=${model} session=${session}>Rows cannot be added until the model that embeds them is installed.<//>
      <${Alert} error=${read.error} />
      ${match && html`<${Columns} match=${match} sources=${sources} isLocked=${phase !== 'new'}
                                  onChange=${next => setChoice({file, encoding, version, sources: next})} />`}
      ${upload && phase === 'new' && html`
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
      <div class="buttons">
        ${isRunning
          ? html`<button key="stop" type="button" disabled=${phase === 'stopping'} onClick=${stop}>Stop</button>`
          : html`<button key="close" type="button" onClick=${close}>${phase === 'new' ? 'Cancel' : 'Close'}</button>`}
        ${(phase !== 'ended' || remaining > 0) && html`
          <button key="add" class=${phase === 'ended' && unsent === 0 ? '' : 'primary'} disabled=${isRunning || remaining === 0 || model.isMissing || model.isPending}>
            ${phase === 'ended' ? `${unsent > 0 ? 'Continue with' : 'Retry'} ${rowCount(remaining)}` : `Add ${upload ? rowCount(valid) : 'rows'}`}
          </button>`}
      </div>`}
    <//>`;
}
