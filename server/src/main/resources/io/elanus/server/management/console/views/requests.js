// The reads and writes that are running on all proxies, and their cancellation. The server omits those that the user may not see.

import {Confirmation} from '../actions.js';
import * as api from '../api.js';
import {Badge, Loaded, PagedTable, Unreachable, Value, duration, html, link, useLoad, useState} from '../ui.js';

const INTERVAL_MS = 1000;
const WRITES = ['Insert', 'Upsert', 'Delete'];

const Cancellation = ({request: {id, operation, dbName, collectionName, user, filter}, onClose}) => html`
  <${Confirmation} verb="Cancel the request" title="Cancel this request?" dismissal="Let it run" isDestructive
                   run=${() => api.rest('requests/cancel', {id})} onClose=${onClose}>
    <p>${operation} in ${dbName}.${collectionName}${user && ` by ${user}`}. Its client receives an error.</p>
    ${filter && html`<pre>${filter}</pre>`}
    ${WRITES.includes(operation) && html`<p class="warning">A canceled write may still be applied, wholly or in part.</p>`}
  <//>`;

export function Requests({session}) {
  const state = useLoad(() => api.rest('requests/list'), [], INTERVAL_MS);
  const [chosen, setChosen] = useState();
  return html`
    <h1>Requests</h1>
    <p class="hint">${session.admin ? 'The' : 'Your'} reads and writes that are running, on all processes, oldest first.</p>
    <div class="card">
      <${Loaded} state=${state}>${({requests, unreachable}) => html`
        <${Unreachable} count=${unreachable} />
        <${PagedTable} rows=${requests} empty="No read or write${session.admin ? '' : ' of yours'} is running." columns=${[
          ['Action', request => (request.cancelled ? html`<${Badge} tone="warn">ending<//>` : html`<button onClick=${() => setChosen(request)}>Cancel</button>`)],
          ['Age', request => duration(request.ageMs), 'number'],
          ['CPU time', request => duration(request.cpuMs), 'number'],
          ['Operation', request => request.operation],
          ['Collection', ({dbName: db, collectionName: name}) => html`<a href=${link('collection', {db, name})}>${db}.${name}</a>`, 'key'],
          ['User', request => request.user, 'key'],
          ['Principal', request => html`<${Value} value=${request.principal} />`],
          ['Filter', request => html`<${Value} value=${request.filter} />`],
        ]} />`}
      <//>
    </div>
    ${chosen && html`<${Cancellation} request=${chosen} onClose=${() => setChosen(null)} />`}`;
}
