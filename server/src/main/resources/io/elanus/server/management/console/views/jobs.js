// Imports, restores and index builds, with their progress and failures.

import * as api from '../api.js';
import {Badge, Card, Empty, Loaded, PagedTable, Progress, html, link, naturalOrder, number, useLoad} from '../ui.js';
import {DatabaseSelect} from './collections.js';

const INTERVAL_MS = 2000;

const collectionLink = (db, name, tab = 'rows') => html`<a href=${link('collection', {db, name, tab})}>${name}</a>`;

function JobTable({db, route, empty}) {
  const state = useLoad(() => api.rest(route, {dbName: db}), [db], INTERVAL_MS);
  const tone = job => (job.state.endsWith('Completed') ? 'good' : job.state.endsWith('Failed') ? 'bad' : 'warn');
  if (api.isDenied(state.error)) return html`<${Empty}>You do not have the privilege to list these jobs.<//>`;
  return html`<${Loaded} state=${state}>${({records}) => html`
    <${PagedTable} empty=${empty}
      rows=${records.filter(job => !job.dbName || job.dbName === db).sort((a, b) => naturalOrder(b.jobId, a.jobId))} columns=${[
      ['Collection', job => collectionLink(db, job.collectionName), 'key'],
      ['State', job => html`<${Badge} tone=${tone(job)}>${job.state.replace('RestoreSnapshot', '')}<//><div>${job.reason}</div>`, 'problem'],
      ['Progress', job => tone(job) !== 'bad' && html`<${Progress} value=${job.progress} max="100" label="${job.progress} %" />`],
      ['Job', job => job.jobId, 'key'],
    ]} />`}<//>`;
}

function IndexBuilds() {
  return html`<${Loaded} state=${useLoad(() => api.view('indexes'), [], INTERVAL_MS)}>${({indexes, count}) => html`
    <${PagedTable} rows=${indexes} empty="All flushed rows are indexed." columns=${[
      ['Collection', index => collectionLink(index.database, index.collection, 'indexes'), 'key'],
      ['Index', index => html`${index.index}${index.failReason && html` <${Badge} tone="bad">Failed<//><div>${index.failReason}</div>`}`, 'problem'],
      ['Rows', index =>
        html`<${Progress} value=${index.indexedRows} max=${index.totalRows} label="${number(index.indexedRows)} of ${number(index.totalRows)}" />`],
      ['Database', index => index.database],
    ]} />
    ${count > indexes.length && html`<p class="hint">${number(count - indexes.length)} more indexes are being built.</p>`}`}<//>`;
}

export function Jobs({params: {db = 'default'}, session}) {
  return html`
    <h1>Jobs</h1>
    <div class="toolbar"><${DatabaseSelect} db=${db} onChange=${next => location.assign(link('jobs', {db: next}))} /></div>
    <${Card} title="Bulk imports" hint="The command elanus import sends ordinary inserts, and shows its progress itself.">
      <${JobTable} db=${db} route="jobs/import/list" empty="There are no recent import jobs." />
    <//>
    <${Card} title="Snapshot restores"><${JobTable} db=${db} route="jobs/snapshot/list" empty="There are no recent restore jobs." /><//>
    ${session.monitor && html`<${Card} title="Index builds in all databases"><${IndexBuilds} /><//>`}`;
}
