// The processes of the cluster, and its replication links.

import * as api from '../api.js';
import {Badge, Card, Loaded, PagedTable, Progress, Table, bytes, duration, html, number, useLoad, useOutage} from '../ui.js';

const INTERVAL_MS = 3000;
const LINK_TONES = {STREAMING: 'good', COPYING: 'warn', DRAINING: 'warn', STALLED: 'bad', NEEDS_RESYNC: 'bad'};

const useNodes = () => useLoad(() => api.get('/api/v1/_cluster/nodes'), [], INTERVAL_MS);
const problemsOf = node => [...node.problems, ...node.clusterProblems];

/** The problems of all processes, if they are known and there are any. */
export function Problems() {
  const {data = [], error} = useNodes();
  return !error && data.flatMap(node => problemsOf(node).map(problem => html`<p class="alert" role="alert">Node ${node.id}: ${problem}</p>`));
}

function Health({node, isOld}) {
  const problems = problemsOf(node);
  if (problems.length > 0) return html`<${Badge} tone="bad">unhealthy<//>${problems.map(problem => html`<div>${problem}</div>`)}`;
  return isOld ? html`<${Badge}>unknown<//>` : html`<${Badge} tone="good">healthy<//>`;
}

/** `timeMs` is when the `nodes` were read. */
const Processes = ({nodes, timeMs, isOld}) => html`<${PagedTable} rows=${nodes} empty="No process is registered." columns=${[
  ['Node', node => node.id, 'key'],
  ['Health', node => html`<${Health} node=${node} isOld=${isOld} />`, 'problem'],
  ['Roles', node => node.roles.map(role => (role === 'coordinator' ? `${role} (${node.leader ? 'active' : 'standby'})` : role)).join(', ')],
  ['Address', node => node.address, 'key'],
  ['CPU', ({resources}) => resources.cores > 0 && `${resources.cpuPercent.toFixed(0)} % of ${number(resources.cores)} cores`, 'number'],
  ['Memory', ({resources}) => resources.cores > 0 && bytes(resources.usedMemoryBytes), 'number'],
  ['Uptime', ({resources}) => resources.cores > 0 && duration(Math.max(0, timeMs - resources.startedMs)), 'number'],
  ['Version', ({resources}) => resources.version, 'key'],
]} />`;

const Replication = ({id, source, restoring, silenceMs, links}) => restoring ? html`
  <p>Cluster <strong>${id}</strong> is read-only until <code>elanus restore</code> has completed.</p>` : html`
  <p>
    Cluster <strong>${id}</strong> is
    ${source ? html` a secondary of <strong>${source}</strong>, from which it last heard ${duration(silenceMs)} ago.` : ' a primary.'}
  </p>
  ${!source && html`<${Table} rows=${links} empty=${html`It has no secondary. Add one with <code>elanus replication add --target URI</code>.`} columns=${[
    ['Secondary', link => link.target],
    ['State', link => html`
      <${Badge} tone=${LINK_TONES[link.state]}>${link.state.toLowerCase().replace('_', ' ')}<//>
      ${link.state === 'COPYING'
        ? html`<${Progress} value=${link.copiedBytes} max=${link.totalBytes} label="${bytes(link.copiedBytes)} of ${bytes(link.totalBytes)}" />`
        : html`<div>${link.detail}</div>`}`, 'problem'],
    ['Lag', link => duration(Math.max(0, ...link.channels.map(channel => channel.lagMs))), 'number'],
    ['Unconfirmed', link => bytes(link.channels.reduce((total, channel) => total + channel.lagBytes, 0)), 'number'],
  ]} />`}`;

export function Cluster() {
  const nodes = useNodes(), isOld = useOutage() || nodes.error;
  const replication = useLoad(() => api.view('replication'), [], INTERVAL_MS);
  return html`
    <h1>Cluster</h1>
    <${Card} title="Processes">
      <${Loaded} state=${nodes}>${data => html`<${Processes} nodes=${data} timeMs=${nodes.timeMs} isOld=${isOld} />`}<//>
    <//>
    <${Card} title="Replication"><${Loaded} state=${replication}>${data => html`<${Replication} ...${data} />`}<//><//>`;
}
