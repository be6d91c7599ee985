// Components, hooks and formats that the views share. All text passes through Preact, which escapes it.

import {useEffect, useLayoutEffect, useMemo, useRef, useState} from './lib/hooks.js';
import {h} from './lib/preact.js';
import {outageStartMs} from './outage.js';
import {unwrapArray} from './values.js';

export const html = htm.bind(h);
export {useEffect, useLayoutEffect, useMemo, useRef, useState};

const RETRY_MS = 2000, MAX_BACKOFF_MS = 10_000;

/**
 * Runs `load` whenever `keys` change and, given `intervalMs`, after each action and again and again while the tab is visible.
 * A slow call is repeated less often. After a transient error, any call is repeated soon, which is how a view recovers from an
 * outage or an ended session. Returns {data, timeMs, error}; the last data and the time of its arrival are kept after an error.
 */
export function useLoad(load, keys, intervalMs) {
  const key = JSON.stringify(keys);
  const [state, setState] = useState({});
  const [actions, setActions] = useState(0);
  useEffect(() => {
    let isCurrent = true, timer, last = state.key === key ? state : {};
    const run = async () => {
      const start = performance.now();
      if (!document.hidden || last.data === undefined) {
        last = await load().then(data => ({key, data, timeMs: Date.now()}), error => ({...last, key, error}));
        if (isCurrent) setState(last);
      }
      const backoffMs = Math.min(MAX_BACKOFF_MS, 4 * (performance.now() - start));
      const delayMs = last.error?.isTransient ? RETRY_MS : intervalMs && Math.max(intervalMs, backoffMs);
      if (isCurrent && delayMs) timer = setTimeout(run, delayMs);
    };
    run();
    const refresh = () => setActions(actions + 1);
    if (intervalMs) addEventListener('action-done', refresh);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
      removeEventListener('action-done', refresh);
    };
  }, [key, actions]);
  return state.key === key ? state : {};
}

/** Returns the time of the server's last response while it does not respond. */
export function useOutage() {
  const [startMs, setStartMs] = useState(outageStartMs);
  useLayoutEffect(() => {
    const update = () => setStartMs(outageStartMs);
    addEventListener('outage', update);
    return () => removeEventListener('outage', update);
  }, []);
  return startMs;
}

/** Returns the address of a view, such as link('collection', {db, name}). */
export const link = (view, params) => `#/${view}${params ? '?' + new URLSearchParams(params) : ''}`;

export const number = value => Number(value).toLocaleString('en-US', {maximumFractionDigits: Math.abs(value) < 10 ? 2 : 0});

export function bytes(value) {
  const unit = Math.min(4, Math.max(0, Math.floor(Math.log2(value) / 10)));
  return `${(value / 1024 ** unit).toFixed(unit ? 1 : 0)} ${['B', 'KB', 'MB', 'GB', 'TB'][unit]}`;
}

export function duration(ms) {
  if (ms < 1000) return `${ms.toFixed(ms < 10 && !Number.isInteger(ms) ? 2 : 0)} ms`;
  if (ms < 120_000) return `${(ms / 1000).toFixed(1)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} days`;
}

/** Returns the Unix milliseconds of a hybrid timestamp, whose top four bits are its era. */
export const physicalMs = timestamp => Number(BigInt.asUintN(60, BigInt(timestamp)) >> 18n);

export const timeOfDay = ms =>
  new Date(ms).toLocaleTimeString('en-GB', {hour: '2-digit', minute: '2-digit', second: '2-digit', fractionalSecondDigits: 3});

export const clockTime = ms => timeOfDay(ms).slice(0, 8);

export const naturalOrder = new Intl.Collator('en', {numeric: true}).compare;

export const Alert = ({error}) => error && html`<p class="alert" role="alert">${error.message}</p>`;
export const Empty = ({children}) => html`<div class="empty">${children}</div>`;
export const Badge = ({tone = '', children}) => html`<span class="badge ${tone}">${children}</span>`;

/** Shows the result of useLoad. Its only child is a function of the data. */
export const Loaded = ({state, children}) => html`
  ${state.error && state.timeMs
    ? html`<p class="alert outdated" role="alert">${state.error.message} <small>What follows is from ${clockTime(state.timeMs)}.</small></p>`
    : html`<${Alert} error=${state.error} />`}
  ${state.data !== undefined ? children(state.data) : !state.error && html`<p class="empty" role="status">Loading…</p>`}`;

/** Warns that a report of the whole cluster lacks `count` processes. */
export const Unreachable = ({count}) =>
  count > 0 && html`<p class="warning" role="note">Processes that did not respond and are not included: ${count}.</p>`;

export const Card = ({title, hint, children}) => html`
  <section class="card">
    <h2>${title}</h2>
    ${hint && html`<p class="hint">${hint}</p>`}
    ${children}
  </section>`;

export const Stat = ({label, children}) => html`<div class="stat"><dt>${label}</dt><dd>${children}</dd></div>`;

export const Field = ({label, wide, children}) => html`<label class=${wide ? 'wide' : ''}><span>${label}</span>${children}</label>`;

export const Select = ({label, value, options, onChange}) => html`
  <${Field} label=${label}>
    <select value=${value} onChange=${event => onChange(event.target.value)}>
      ${options.map(option => html`<option value=${option}>${option}</option>`)}
    </select>
  <//>`;

export const Progress = ({value, max, label}) =>
  html`<span class="progress"><progress value=${value} max=${max || 1} aria-label=${label} /><span>${label}</span></span>`;

/** A table whose `columns` are [title, function of a row, class]. */
export const Table = ({columns, rows, empty}) => rows.length === 0 ? html`<${Empty}>${empty}<//>` : html`
  <div class="scroll">
    <table>
      <thead><tr>${columns.map(([title, , type]) => html`<th scope="col" class=${type}>${title}</th>`)}</tr></thead>
      <tbody>${rows.map(row => html`<tr>${columns.map(([, cell, type]) => html`<td class=${type}>${cell(row)}</td>`)}</tr>`)}</tbody>
    </table>
  </div>`;

export const PAGE = 25;

/** Buttons for the pages of PAGE items. `total` may be unknown, in which case `shown` tells whether more can follow. */
export const Pager = ({page, shown, total, onChange}) => (page > 0 || shown === PAGE) && html`
  <div class="pager">
    <button type="button" disabled=${page === 0} onClick=${() => onChange(page - 1)}>Previous</button>
    <span>${number(page * PAGE + Math.min(1, shown))}–${number(page * PAGE + shown)}${total !== undefined && ` of ${number(total)}`}</span>
    <button type="button" disabled=${shown < PAGE || (page + 1) * PAGE >= total} onClick=${() => onChange(page + 1)}>Next</button>
  </div>`;

/** A Table that shows one page of its rows. */
export function PagedTable({rows, ...table}) {
  const [chosen, setPage] = useState(0);
  const page = Math.min(chosen, Math.max(0, Math.ceil(rows.length / PAGE) - 1));
  const shown = rows.slice(page * PAGE, (page + 1) * PAGE);
  return html`<${Table} ...${table} rows=${shown} /><${Pager} page=${page} shown=${shown.length} total=${rows.length} onChange=${setPage} />`;
}

/** A value of a row. A long one is cut to one line until it is opened. */
export function Value({value, type = '', isWhole}) {
  const [isOpen, setOpen] = useState(false);
  if (value === null || value === undefined) return html`<span class="muted">${value === null ? 'null' : ''}</span>`;
  const text = typeof value === 'object' ? JSON.stringify(type === 'Array' ? unwrapArray(value) : value) : String(value);
  if (text.length <= 24) return html`<span class="short">${text}</span>`;
  if (isWhole) return text;
  // Laying out megabytes of hidden text would freeze the page.
  return html`
    <details class=${type.endsWith('Vector') ? 'value vector' : 'value'} onToggle=${event => setOpen(event.target.open)}>
      <summary>${isOpen ? text : text.slice(0, 200)}</summary>
    </details>`;
}

/** Returns whether `elanus import` fills the field with the text of all others. */
export const isJoined = ({description}) => description?.startsWith('the text of all columns');

/**
 * Returns the columns of `rows`, the most telling first: a title, the texts that are searched, the other fields, up to 20
 * dynamic keys, generated numbers, and vectors.
 */
export function rowColumns(collection, rows) {
  const fields = [...collection.fields, ...collection.structFields];
  const known = new Set(fields.map(field => field.name));
  const dynamic = [...new Set(rows.flatMap(Object.keys))].filter(name => !known.has(name)).slice(0, 20).map(name => ({name, type: ''}));
  const isLong = ({name, type}) => ['VarChar', 'Text'].includes(type) && rows.some(row => row[name]?.length > 40);
  const searched = fields.some(isJoined)
    ? fields.filter(field => !isJoined(field) && isLong(field)).map(field => field.name)
    : collection.functions.flatMap(each => each.inputFieldNames);
  const kindOf = ({name, type, autoId, description}) => {
    if (type.endsWith('Vector')) return 'vectors';
    if (/^(title|name|heading)$/i.test(name)) return 'title';
    if (searched.includes(name)) return 'text';
    // That command marks the keys and checksums that it computes by their descriptions.
    return autoId || description?.includes('elanus import') ? 'generated' : 'plain';
  };
  const present = [...fields, ...dynamic].filter(field => rows.some(row => Object.hasOwn(row, field.name)));
  return ['title', 'text', 'plain', 'generated', 'vectors'].flatMap(kind => present
    .filter(field => kindOf(field) === kind)
    .map(({name, type}) =>
      [name, (row, isWhole) => Object.hasOwn(row, name) && html`<${Value} value=${row[name]} type=${type} isWhole=${isWhole} />`, kind]));
}

const COLORS = ['#2563eb', '#059669', '#dc2626', '#d97706'];

/** A line chart. `data` is a list of Unix seconds followed by one list of values per label. */
export function Chart({labels, data, format}) {
  const element = useRef(), plot = useRef();
  useEffect(() => {
    const style = getComputedStyle(element.current);
    const line = {stroke: style.getPropertyValue('--line'), width: 1};
    const axis = {stroke: style.getPropertyValue('--muted'), grid: line, ticks: line};
    const size = () => ({width: element.current.clientWidth, height: 190});
    plot.current = new uPlot({
      ...size(),
      cursor: {drag: {x: false, y: false}},
      legend: {live: false},
      scales: {
        x: {range: ({data: [times]}) => {
          const end = times.at(-1) ?? Date.now() / 1000;
          return [Math.min(times[0] ?? end, end - 60), end];
        }},
        y: {range: (_, min, max) => [0, max > 0 ? max * 1.15 : 1]},
      },
      axes: [
        {...axis, space: 80, size: 30, values: (_, ticks) => ticks.map(seconds => clockTime(seconds * 1000))},
        {...axis, size: 64, values: (_, ticks) => ticks.map(format)},
      ],
      series: [{}, ...labels.map((label, i) => ({label, stroke: COLORS[i], width: 2}))],
    }, data, element.current);
    const observer = new ResizeObserver(() => requestAnimationFrame(() => element.current && plot.current.setSize(size())));
    observer.observe(element.current);
    return () => {
      observer.disconnect();
      plot.current.destroy();
    };
  }, []);
  useEffect(() => plot.current.setData(data), [data]);
  const latest = labels.map((label, i) => `${label}: ${format(data[i + 1].at(-1) ?? 0)}`).join(', ');
  return html`<div class="chart" role="img" aria-label="${data[0].length} readings. ${latest}" ref=${element} />`;
}

/** A bar on a time axis that spans `total`. */
export const Span = ({start, length, total, tone, title}) => html`
  <span class="span ${tone}" title=${title}
        style=${{left: `${Math.min(99.5, 100 * start / total)}%`, width: `${Math.min(100, 100 * length / total)}%`}} />`;
