// DDL and DCL operations: the six phases of each broadcast on a timeline, and the resource locks.

import * as api from '../api.js';
import {Badge, Card, Loaded, PagedTable, Span, duration, html, useLoad} from '../ui.js';

const PHASES = ['Lock', 'Persist', 'Append', 'FastAck', 'AckCallback', 'Tombstone'];

/** Adds the phase that is still running, and the total duration. */
function withDuration(trace) {
  const doneUs = trace.phasesUs.reduce((total, us) => total + us, 0);
  const isRunning = trace.phasesUs.length < PHASES.length;
  return isRunning
    ? {...trace, isRunning, totalUs: trace.ageUs, phasesUs: [...trace.phasesUs, trace.ageUs - doneUs]}
    : {...trace, isRunning, totalUs: doneUs};
}

/** Gives broadcasts that overlap in time a common axis, so that a wait for a lock lines up with its holder. */
function withAxes(traces) {
  let axis = {endAgeUs: Infinity};
  return [...traces].sort((a, b) => b.ageUs - a.ageUs).map(trace => {
    const endAgeUs = trace.ageUs - trace.totalUs;
    if (trace.ageUs < axis.endAgeUs) axis = {startAgeUs: trace.ageUs, endAgeUs};
    axis.endAgeUs = Math.min(axis.endAgeUs, endAgeUs);
    return {...trace, axis};
  }).reverse();
}

function Timeline({trace: {axis, ageUs, totalUs, phasesUs}}) {
  const total = Math.max(1, axis.startAgeUs - axis.endAgeUs), first = axis.startAgeUs - ageUs;
  const titles = phasesUs.map((us, i) => `${PHASES[i]} ${duration(us / 1000)}`);
  const startOf = phase => phasesUs.slice(0, phase).reduce((start, us) => start + us, first);
  return html`
    <details class="timeline">
      <summary aria-label="Durations of the phases">
        <span class="track">
          ${phasesUs.map((us, i) => html`<${Span} start=${startOf(i)} length=${us} total=${total} tone="phase${i + 1}" title=${titles[i]} />`)}
          <${Span} start=${startOf(1)} length=${totalUs - phasesUs[0]} total=${total} tone="locked" title="Locks held" />
        </span>
      </summary>
      <small>${titles.join(' · ')}</small>
    </details>`;
}

const Keys = ({keys}) => keys.filter(key => !(key.shared && key.name.startsWith('CLUSTER'))).map(key =>
  html`<${Badge} tone=${key.shared ? '' : 'strong'}>${key.name.replace(/:$/, '')}${key.shared ? ' (shared)' : ''}<//> `);

const Unfinished = ({pending, locks}) => html`
  <${Card} title="In progress">
    <${PagedTable} rows=${pending.broadcasts} empty="No broadcast is in progress." columns=${[
      ['Request', each => each.request],
      ['Operation', each => each.type],
      ['State', each => each.state],
      ['Age', each => duration(each.ageMs), 'number'],
      ['Unacknowledged channels', each => each.progress.copies.filter(copy => !copy.acked).map(copy => copy.channel).join(', ')],
      ['Retries', each => each.progress.appendRetries + each.progress.callbackRetries, 'number'],
      ['Last error', each => each.progress.lastError],
    ]} />
  <//>
  <div class="grid">
    <${Card} title="Held locks">
      <${PagedTable} rows=${locks} empty="No lock is held." columns=${[
        ['Resource', lock => lock.key],
        ['Mode', lock => (lock.exclusive ? 'exclusive' : 'shared')],
        ['Held by', lock => lock.heldBy.slice(0, 5).join(', ')],
        ['Waiting', lock => lock.waitedForBy.length, 'number'],
      ]} />
    <//>
    <${Card} title="Waiting for locks">
      <${PagedTable} rows=${pending.waiting} empty="No request is waiting." columns=${[
        ['Request', each => each.request],
        ['Waits for', each => each.waitsFor],
        ['Since', each => duration(each.ageMs), 'number'],
      ]} />
    <//>
  </div>`;

const Ddl = ({traces, pending, locks}) => html`
  ${pending.broadcasts.length + pending.waiting.length + locks.length > 0
    ? html`<${Unfinished} pending=${pending} locks=${locks} />`
    : html`<p class="card muted">No broadcast is in progress, and no lock is held.</p>`}
  <${Card} title="Recent broadcasts" hint="Each bar has its own scale, except that broadcasts that ran concurrently share a time axis.">
    <p class="legend">
      ${PHASES.map((phase, i) => html`<span><i class="phase${i + 1}" /> ${phase}</span>`)}<span><i class="locked" /> Locks held</span>
    </p>
    <${PagedTable} rows=${withAxes(traces.map(withDuration))} empty="This coordinator has not run a DDL operation yet." columns=${[
      ['Started', trace => `${duration(Math.round(trace.ageUs / 1000))} ago`, 'number'],
      ['Operation', trace => html`<span title="Request ${trace.request}">${trace.type}</span> ${trace.isRunning && html`<${Badge} tone="warn">running<//>`}`, 'key'],
      ['Locks', trace => html`<${Keys} keys=${trace.keys} />`],
      ['Duration', trace => duration(trace.totalUs / 1000), 'number'],
      ['Phases', trace => html`<${Timeline} trace=${trace} />`, 'fill'],
    ]} />
  <//>`;

export function Broadcasts() {
  return html`
    <h1>Broadcasts</h1>
    <p class="hint">Every DDL and DCL operation is broadcast to the WAL channels that it affects, and then applied to the catalog.</p>
    <${Loaded} state=${useLoad(() => api.view('broadcasts'), [], 2000)}>${data => html`<${Ddl} ...${data} />`}<//>`;
}
