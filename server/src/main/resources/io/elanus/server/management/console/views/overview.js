// Rates, latency, memory and disk of this process. Rates are differences between consecutive readings of /metrics.

import * as api from '../api.js';
import {Card, Chart, Loaded, PagedTable, Progress, Stat, Table, Value, bytes, duration, html, number, timeOfDay, useLoad} from '../ui.js';
import {Problems} from './cluster.js';

const INTERVAL_MS = 2000;
const MAX_POINTS = 300;
const READS = ['Search', 'HybridSearch', 'Query'], WRITES = ['Insert', 'Upsert', 'Delete'];

// Kept while other views are open.
let previous, points = [];

const sum = (series, name, matches = () => true) =>
  (series.get(name) ?? []).filter(sample => matches(sample.labels)).reduce((total, sample) => total + sample.value, 0);

/** Estimates a quantile of the observations between two readings, as Prometheus does. Returns null if there were none. */
function quantile(before, after, name, fraction) {
  const bounds = [...new Set((after.get(name) ?? []).map(sample => sample.labels.le))];
  const counts = bounds.map(le => sum(after, name, labels => labels.le === le) - sum(before, name, labels => labels.le === le));
  const rank = fraction * counts.at(-1);
  if (!(rank > 0)) return null;
  const i = counts.findIndex(count => count >= rank);
  const [low, below] = i === 0 ? [0, 0] : [Number(bounds[i - 1]), counts[i - 1]];
  return bounds[i] === '+Inf' ? low : low + (bounds[i] - low) * (rank - below) / (counts[i] - below);
}

function point(before, after) {
  const rate = (name, matches) =>
    Math.max(0, sum(after.series, name, matches) - sum(before.series, name, matches)) / (after.time - before.time);
  const requests = names => rate('milvus_proxy_req_count', labels => labels.status === 'total' && names.includes(labels.function_name));
  const latency = (name, fraction) => quantile(before.series, after.series, `milvus_proxy_${name}_latency_bucket`, fraction);
  return {
    time: after.time,
    reads: requests(READS),
    writes: requests(WRITES),
    failures: rate('milvus_proxy_req_count', labels => labels.status === 'fail'),
    rows: rate('milvus_proxy_insert_vectors_count') + rate('milvus_proxy_upsert_vectors_count'),
    readP50: latency('sq', 0.5),
    readP99: latency('sq', 0.99),
    writeP50: latency('mutation', 0.5),
    writeP99: latency('mutation', 0.99),
    cores: rate('process_cpu_seconds_total'),
  };
}

async function sample() {
  const reading = {series: await api.metrics(), time: Date.now() / 1000};
  if (previous) points = [...points, point(previous, reading)].slice(-MAX_POINTS);
  previous = reading;
  return reading.series;
}

/** Continues the charts while another view is open. */
export function Sampler() {
  useLoad(sample, [], INTERVAL_MS);
  return null;
}

async function load() {
  const [series, slow, recalls] = await Promise.all([sample(), api.get('/api/v1/_cluster/slow_query'), api.sampledRecalls()]);
  return {series, slow, recalls, points};
}

function Resources({series}) {
  const ofPool = (name, pool) => sum(series, `elanus_memory_${name}`, labels => labels.pool === pool);
  const pools = (series.get('elanus_memory_limit_bytes') ?? []).map(sample => sample.labels.pool);
  const size = sum(series, 'elanus_disk_size_bytes'), free = sum(series, 'elanus_disk_free_bytes');
  const usage = (used, limit) => html`<${Progress} value=${used} max=${limit} label="${bytes(used)} of ${bytes(limit)}" />`;
  const ofType = (name, type, status) => number(sum(series, name, labels => labels.task_type === type && labels.status === status));
  return html`
    <div class="grid">
      <${Card} title="Memory budget" hint="Each pool has a limit, and together they may use ${bytes(sum(series, 'elanus_memory_budget_bytes'))}.
        Models may exceed theirs up to elanus.model.minMemoryMb.">
        <${Table} rows=${pools} columns=${[
          ['Pool', pool => pool],
          ['Reserved', pool => usage(ofPool('reserved_bytes', pool), ofPool('limit_bytes', pool))],
          ['Waiting', pool => number(ofPool('waiters', pool)), 'number'],
          ['Rejected', pool => number(ofPool('rejections_total', pool)), 'number'],
        ]} />
      <//>
      <div>
        <${Card} title="Disk">${size > 0 ? usage(size - free, size) : html`<p class="muted">This process has no data directory.</p>`}<//>
        <${Card} title="Background tasks">
          <${Table} rows=${series.has('elanus_datanode_tasks_running') ? ['index', 'compaction', 'import'] : []}
                    empty="This process runs no DataNode." columns=${[
            ['Type', type => type],
            ['Running', type => ofType('elanus_datanode_tasks_running', type), 'number'],
            ['Succeeded', type => ofType('elanus_datanode_tasks_total', type, 'success'), 'number'],
            ['Failed', type => ofType('elanus_datanode_tasks_total', type, 'fail'), 'number'],
          ]} />
        <//>
      </div>
    </div>`;
}

function Readings({series, slow, recalls, points}) {
  const last = points.at(-1) ?? {};
  const show = (value, format) => (Number.isFinite(value) ? format(value) : '–');
  const columns = (...names) => ['time', ...names].map(name => points.map(each => each[name]));
  return html`
    <dl class="stats">
      <${Stat} label="Reads/s">${show(last.reads, number)}<//>
      <${Stat} label="Read latency, p99">${show(last.readP99, duration)}<//>
      <${Stat} label="Rows written/s">${show(last.rows, number)}<//>
      <${Stat} label="CPU cores in use">${show(last.cores, number)}<//>
      <${Stat} label="Resident memory">${show(sum(series, 'process_resident_memory_bytes'), bytes)}<//>
      <${Stat} label="Uptime">${duration(1000 * sum(series, 'process_uptime_seconds'))}<//>
    </dl>
    <div class="grid">
      <${Card} title="Requests per second">
        <${Chart} labels=${['Reads', 'Writes', 'Failures']} data=${columns('reads', 'writes', 'failures')} format=${number} />
      <//>
      <${Card} title="Latency">
        <${Chart} labels=${['Read p50', 'Read p99', 'Write p50', 'Write p99']}
                  data=${columns('readP50', 'readP99', 'writeP50', 'writeP99')} format=${duration} />
      <//>
    </div>
    <${Resources} series=${series} />
    <${Card} title="Recall" hint="A sample of this proxy's searches is compared with exact searches. The error shrinks as more queries are measured.">
      <${PagedTable} rows=${recalls} empty="No approximate search has been measured yet." columns=${[
        ['Collection', sample => `${sample.database}.${sample.collection}`, 'key'],
        ['Recall', sample => sample.recall.toFixed(3), 'number'],
        ['Target', sample => sample.target.toFixed(3), 'number'],
        ['Effort', sample => sample.effort.toFixed(2), 'number'],
        ['Shortfall', sample => sample.shortfall.toFixed(3), 'number'],
        ['Queries measured', sample => number(sample.queries), 'number'],
      ]} />
    <//>
    <${Card} title="Slow requests">
      <${PagedTable} rows=${slow} empty="No read or write has taken longer than proxy.slowQuerySpanInSeconds." columns=${[
        ['Time', request => timeOfDay(request.timeMs)],
        ['Operation', request => request.operation],
        ['User', request => request.user, 'key'],
        ['Collection', request => `${request.target.database || 'default'}.${request.target.collection}`, 'key'],
        ['Filter', request => html`<${Value} value=${request.target.filter} />`],
        ['Latency', request => duration(request.tookMs), 'number'],
        ['Guarantee wait', request => (request.error && request.waitedMs === 0 ? 'unknown' : duration(request.waitedMs)), 'number'],
        ['Error', request => request.error],
      ]} />
    <//>`;
}

export function Overview() {
  return html`
    <h1>Overview</h1>
    <p class="hint">The figures describe this process. The charts begin when the console is opened.</p>
    <${Problems} />
    <${Loaded} state=${useLoad(load, [], INTERVAL_MS)}>${data => html`<${Readings} ...${data} />`}<//>`;
}
