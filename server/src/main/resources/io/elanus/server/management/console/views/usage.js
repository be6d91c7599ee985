// The collections, users and principals that cause the load, summed over all processes. The server omits what the user may not see.

import * as api from '../api.js';
import {Card, Loaded, PagedTable, Select, Stat, Unreachable, bytes, duration, html, link, number, useLoad, useState} from '../ui.js';

const INTERVAL_MS = 3000;

const meanLatencyMs = usage => (usage.requests > 0 ? 1000 * usage.latencySeconds / usage.requests : 0);
const latency = usage => (usage.requests > 0 ? duration(meanLatencyMs(usage)) : '–');
const cores = usage => usage.cpuSeconds.toFixed(3);

const ORDERS = {
  'CPU': row => row.usage.cpuSeconds,
  'Requests': row => row.usage.requests,
  'Errors': row => row.usage.errors,
  'Latency': row => meanLatencyMs(row.usage),
  'Size': row => row.bytes ?? 0,
};

const USAGE_COLUMNS = [
  ['CPU cores', row => cores(row.usage), 'number'],
  ['Requests/s', row => number(row.usage.requests), 'number'],
  ['Errors/s', row => number(row.usage.errors), 'number'],
  ['Mean latency', row => latency(row.usage), 'number'],
];

function Report({total, collections, users, principals, unreachable, order, session}) {
  const sorted = rows => rows.toSorted((a, b) => ORDERS[order](b) - ORDERS[order](a));
  const visible = session.admin ? '' : ' that you may see';
  const name = ({database: db, name}) =>
    (session.dataUnavailable ? `${db}.${name}` : html`<a href=${link('collection', {db, name})}>${db}.${name}</a>`);
  return html`
    <${Unreachable} count=${unreachable} />
    <dl class="stats">
      <${Stat} label="CPU cores, all users">${cores(total)}<//>
      <${Stat} label="Requests/s">${number(total.requests)}<//>
      <${Stat} label="Errors/s">${number(total.errors)}<//>
      <${Stat} label="Mean latency">${latency(total)}<//>
    </dl>
    <${Card} title="Collections" hint="The busiest and the largest${session.admin ? '' : ' of those on which you have a privilege'}.
        Rows and sizes are those of flushed segments, so they omit the newest rows and include deleted ones.">
      <${PagedTable} rows=${sorted(collections)} empty="No collection${visible} has recent requests or flushed rows." columns=${[
        ['Collection', name, 'key short'],
        ...USAGE_COLUMNS,
        ['Rows', row => number(row.rows), 'number'],
        ['Size', row => bytes(row.bytes), 'number'],
      ]} />
    <//>
    <${Card} title="Users" hint=${!session.admin && 'Other users are listed only if you have the privilege SelectUser on them.'}>
      <${PagedTable} rows=${sorted(users)} columns=${[['User', row => row.user, 'key short'], ...USAGE_COLUMNS]}
                     empty=${session.user ? `No user${visible} has recent requests.` : 'Requests have no users, because authorization is disabled.'} />
    <//>
    ${principals.length > 0 && html`
      <${Card} title="Principals" hint="The tenants or end users that requests have named. Their load is part of that of their user.">
        <${PagedTable} rows=${sorted(principals)} columns=${[
          ['Principal', row => row.principal, 'key short'],
          ...USAGE_COLUMNS,
          ['Collection', ({database, collection}) => name({database, name: collection}), 'key short'],
          ['User', row => row.user, 'key short'],
        ]} />
      <//>`}`;
}

export function Usage({session}) {
  const [order, setOrder] = useState('CPU');
  const report = useLoad(() => api.get('/api/v1/_cluster/usage'), [], INTERVAL_MS);
  return html`
    <h1>Usage</h1>
    <p class="hint">The load of the last 20 to 40 seconds, on all processes. Failed logins are not counted.</p>
    <div class="toolbar"><${Select} label="Sort by" value=${order} options=${Object.keys(ORDERS)} onChange=${setOrder} /></div>
    <${Loaded} state=${report}>${data => html`<${Report} ...${data} order=${order} session=${session} />`}<//>`;
}
