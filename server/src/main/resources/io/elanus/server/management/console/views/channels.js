// The ServiceTime of the open shards against the guarantee timestamps of the reads that wait for them.

import * as api from '../api.js';
import {Badge, Card, Loaded, PagedTable, Span, Table, duration, html, naturalOrder, number, physicalMs, timeOfDay, useLoad} from '../ui.js';

const MIN_AXIS_MS = 1000;

const time = timestamp => timestamp && html`<span title=${timestamp}>${timeOfDay(physicalMs(timestamp))}</span>`;
const gapMs = shard => (shard.highestGuarantee ? physicalMs(shard.highestGuarantee) - physicalMs(shard.serviceTime) : 0);

function Shards({shards}) {
  // The axis has the present at `nowMs`. A client can choose a guarantee that lies beyond it.
  const nowMs = Math.max(MIN_AXIS_MS, ...shards.map(shard => 1.2 * shard.lagMs));
  const total = nowMs + Math.max(0, ...shards.map(shard => gapMs(shard) - shard.lagMs));
  const bar = shard => html`
    <span class="track">
      <${Span} start="0" length=${nowMs - shard.lagMs} total=${total} tone="phase3" title="Applied" />
      ${shard.waitingReads > 0 && html`<${Span} start=${nowMs - shard.lagMs} length=${gapMs(shard)} total=${total} tone="phase1" title="Awaited" />`}
    </span>`;
  return html`
    <p class="legend"><span><i class="phase3" /> Applied, up to ServiceTime</span><span><i class="phase1" /> Awaited by reads</span></p>
    <${PagedTable} rows=${shards} empty="No collection is open." columns=${[
      ['Collection', shard => shard.collection, 'key'],
      ['Shard', shard => html`<span title=${shard.name}>${shard.name.replace(/^.*_(\d+)_\d+v(\d+)$/, '$2 on PChannel $1')}</span>`, 'key'],
      ['ServiceTime', shard => time(shard.serviceTime), 'number'],
      ['Lag', shard => duration(shard.lagMs), 'number'],
      ['Waiting reads', shard => (shard.waitingReads ? html`<${Badge} tone="warn">${number(shard.waitingReads)}<//>` : 0), 'number'],
      ['Highest guarantee', shard => shard.highestGuarantee && html`${time(shard.highestGuarantee)} (+${duration(gapMs(shard))})`, 'number'],
      ['Time axis', bar, 'fill'],
    ]} />`;
}

function ChannelTables({summaries}) {
  const shards = summaries.flatMap(({channel}) => channel.shards)
    .sort((a, b) => b.waitingReads - a.waitingReads || Math.floor(b.lagMs / MIN_AXIS_MS) - Math.floor(a.lagMs / MIN_AXIS_MS) || naturalOrder(a.name, b.name));
  const count = summaries.reduce((total, summary) => total + summary.shardCount, 0);
  return html`
    <${Card} title="Shards" hint=${count > shards.length && `These are the most delayed ones of ${number(count)} open shards.`}>
      <${Shards} shards=${shards} />
    <//>
    <${Card} title="PChannels">
      <${Table} rows=${[...summaries].sort((a, b) => naturalOrder(a.channel.name, b.channel.name))} columns=${[
        ['Name', ({channel}) => channel.name, 'key'],
        ['State', ({channel}) => html`<${Badge} tone=${channel.open ? 'good' : 'bad'}>${channel.open ? 'open' : 'unassigned'}<//>`],
        ['Node', ({channel}) => channel.node, 'number'],
        ['Term', ({channel}) => channel.term, 'number'],
        ['Last time tick', ({channel}) => (BigInt(channel.lastTick ?? 0) ? time(channel.lastTick) : 'none'), 'number'],
        ['Open shards', ({shardCount}) => number(shardCount), 'number'],
        ['Largest lag', ({channel}) => channel.lagMs !== null && channel.lagMs !== undefined && duration(channel.lagMs), 'number'],
      ]} />
    <//>`;
}

export function Channels() {
  return html`
    <h1>Channels</h1>
    <p class="hint">ServiceTime is the time up to which a shard has applied its WAL. A read waits until it reaches the read's guarantee timestamp.</p>
    <${Loaded} state=${useLoad(() => api.view('channels'), [], 1000)}>${data => html`<${ChannelTables} summaries=${data} />`}<//>`;
}
