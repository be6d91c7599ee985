// A bounded sample of a collection's vectors in two dimensions, colored by a field, with the hits of a search marked.

import * as api from '../api.js';
import {Alert, Card, Empty, Loaded, Select, html, naturalOrder, number, rowColumns, useEffect, useLoad, useMemo, useRef,
  useState} from '../ui.js';
import {coordinatesOf} from '../values.js';

// The sample has fewer rows if its vectors are long, so that its response stays below about 10 MB.
const MAX_ROWS = 1000, MAX_COORDINATES = 800_000;
const INSPECTED_ROWS = 40, COLOR_BATCH_ROWS = 100, MAX_COLOR_CHARS = 1_000_000, MAX_DYNAMIC_KEYS = 20;
const HOVER_PIXELS = 14, HOVER_DELAY_MS = 60, TOOLTIP_FIELDS = 5, TOOLTIP_CHARS = 200, LEGEND_CHARS = 30;

const CATEGORY_COLORS = ['#3b82f6', '#f59e0b', '#10b981', '#ef4444', '#8b5cf6', '#ec4899', '#06b6d4', '#84cc16', '#a16207'];
const RANGE_COLORS = ['#6a4fb3', '#3b82c4', '#21a39c', '#6cc256', '#e5b800'];
const OTHER_COLOR = '#94a3b8';
const NO_FIELD = '(none)';
const COLOR_TYPES = ['Bool', 'Int8', 'Int16', 'Int32', 'Int64', 'Float', 'Double', 'VarChar'];

export const plottableFields = collection => collection.fields.filter(field => api.isVector(field) && field.type !== 'SparseFloatVector');

/** Returns the rows of a random sample with their keys and vectors, and the number of all rows. */
async function readSample(db, collection, field) {
  const limit = Math.min(MAX_ROWS, Math.floor(MAX_COORDINATES / api.dimensionOf(field)));
  const total = await api.countVisibleRows(db, collection);
  const rows = await api.rest('entities/query', {
    dbName: db, collectionName: collection.collectionName, outputFields: [field.name], limit, consistencyLevel: 'Strong',
    filter: total > limit ? `random_sample(${(limit / total).toFixed(12)})` : '',
  });
  return {rows, total};
}

/** Returns the names by which the rows can be colored, those that divide them into a few groups first. */
async function findColorFields(db, collection, keys) {
  const step = Math.ceil(keys.length / INSPECTED_ROWS);
  const rows = await api.getRows(db, collection, keys.filter((_, i) => i % step === 0), api.scalarFields(collection));
  const declared = new Set(collection.fields.map(field => field.name));
  const dynamic = new Set(rows.flatMap(Object.entries).filter(([name, value]) => !declared.has(name) && typeof value !== 'object' && /^[a-z_]\w*$/i.test(name))
    .map(([name]) => name));
  const names = collection.fields.filter(field => COLOR_TYPES.includes(field.type) && !field.primaryKey).map(field => field.name)
    .concat([...dynamic].slice(0, MAX_DYNAMIC_KEYS));
  const groups = name => new Set(rows.map(row => row[name])).size;
  // Reading a thousand documents only to give each a color of its own would be wasted.
  const isShort = name => rows.every(row => typeof row[name] !== 'string' || row[name].length <= TOOLTIP_CHARS);
  const rank = name => (groups(name) > 1 ? groups(name) : INSPECTED_ROWS + 1);
  return names.filter(isShort).sort((a, b) => rank(a) - rank(b));
}

/** Returns the rows with only the field `name`. They are read in batches, because those that were not inspected may be long. */
async function readColors(db, collection, keys, name) {
  const rows = [];
  for (let from = 0, chars = 0; from < keys.length; from += COLOR_BATCH_ROWS) {
    if (chars > MAX_COLOR_CHARS) throw new Error(`The values of ${name} are too long to color the map. Choose another field.`);
    const batch = await api.getRows(db, collection, keys.slice(from, from + COLOR_BATCH_ROWS), [name]);
    chars += JSON.stringify(batch).length;
    rows.push(...batch);
  }
  return rows;
}

/** Returns {label, color, has} for the most frequent of `values`, or for ranges of them if they are many numbers. */
function groupsOf(values) {
  const present = values.filter(value => value !== null && value !== undefined && typeof value !== 'object');
  const counts = new Map();
  present.forEach(value => counts.set(value, (counts.get(value) ?? 0) + 1));
  if (counts.size > CATEGORY_COLORS.length && present.every(value => typeof value === 'number')) {
    const sorted = present.sort((a, b) => a - b);
    const bounds = [...new Set(RANGE_COLORS.map((_, i) => sorted[Math.ceil((i + 1) * sorted.length / RANGE_COLORS.length) - 1]))];
    return bounds.map((bound, i) => ({label: `≤ ${bound}`, color: RANGE_COLORS[i], has: value => typeof value === 'number' && value <= bound}));
  }
  return [...counts].sort(([, a], [, b]) => b - a).slice(0, CATEGORY_COLORS.length).map(([value]) => value)
    .sort((a, b) => naturalOrder(String(a), String(b)))
    .map((member, i) => ({label: String(member), color: CATEGORY_COLORS[i], has: value => value === member}));
}

/** Returns {data, error} with the position of each vector. The worker is ended if its result is no longer needed. */
function useProjection(vectors, isAngular) {
  const [state, setState] = useState({});
  useEffect(() => {
    const worker = new Worker('/webui/projection.js');
    worker.onmessage = ({data}) => setState({vectors, data});
    worker.onerror = event => setState({vectors, error: new Error(`The projection failed: ${event.message}`)});
    worker.postMessage({vectors, isAngular});
    return () => worker.terminate();
  }, [vectors]);
  return state.vectors === vectors ? state : {};
}

function Tooltip({db, collection, point: {key, rank}, left, top}) {
  const {data: [row] = [], error} = useLoad(() => api.getRows(db, collection, [key], api.scalarFields(collection)), [key]);
  const names = row ? rowColumns(collection, [row]).map(([name]) => name).slice(0, TOOLTIP_FIELDS) : [];
  const show = value => (typeof value === 'object' ? JSON.stringify(value) : String(value)).slice(0, TOOLTIP_CHARS);
  // It opens toward the center, so that it stays within the map.
  const style = {[left < 0.5 ? 'left' : 'right']: `${100 * Math.min(left, 1 - left)}%`, [top < 0.5 ? 'top' : 'bottom']: `${100 * Math.min(top, 1 - top)}%`};
  return (row || error) && html`
    <div class="tooltip" role="tooltip" style=${style}>
      ${rank && html`<strong>Hit ${rank}</strong>`}
      <${Alert} error=${error} />
      <dl class="fields">${names.map(name => html`<div><dt>${name}</dt><dd>${show(row[name])}</dd></div>`)}</dl>
    </div>`;
}

/** Plots `points`, which are {key, x, y, group, rank}. `group` is an element of `groups`, and only hits have a `rank`. */
function Scatter({db, collection, points, groups}) {
  const element = useRef();
  const [hover, setHover] = useState();
  useEffect(() => {
    // uPlot requires ascending x values, and draws no point for a null.
    const sorted = [...points].sort((a, b) => a.x - b.x);
    const column = matches => sorted.map(point => (matches(point) ? point.y : null));
    const dots = style => ({paths: () => null, points: {show: true, ...style}});
    const range = (_, min, max) => [min - ((max - min) * 0.04 || 1), max + ((max - min) * 0.04 || 1)];
    const size = () => ({width: element.current.clientWidth, height: Math.min(520, Math.round(element.current.clientWidth * 0.8))});
    let timer, nearest;
    const track = plot => {
      const {left, top} = plot.cursor;
      const distance = point => Math.hypot(plot.valToPos(point.x, 'x') - left, plot.valToPos(point.y, 'y') - top);
      const point = sorted.reduce((best, each) => (distance(each) < distance(best) ? each : best));
      nearest = left >= 0 && distance(point) <= HOVER_PIXELS ? point : null;
      clearTimeout(timer);
      timer = setTimeout(() => setHover(nearest && {point, left: left / plot.width, top: top / plot.height}), HOVER_DELAY_MS);
    };
    const plot = new uPlot({
      ...size(),
      padding: [0, 0, 0, 0],
      legend: {show: false},
      cursor: {x: false, y: false, points: {show: false}, drag: {x: true, y: true, dist: 8}},
      scales: {x: {time: false, range}, y: {range}},
      axes: [{show: false}, {show: false}],
      series: [
        {},
        ...groups.map(({color}) => dots({size: 6, width: 0, stroke: color, fill: `${color}cc`})),
        dots({size: 15, width: 2, stroke: getComputedStyle(element.current).color, fill: 'transparent'}),
      ],
      hooks: {setCursor: [track]},
    }, [sorted.map(point => point.x), ...groups.map(group => column(point => point.group === group)), column(point => point.rank)], element.current);
    const observer = new ResizeObserver(() => requestAnimationFrame(() => element.current && plot.setSize(size())));
    observer.observe(element.current);
    return () => {
      clearTimeout(timer);
      observer.disconnect();
      plot.destroy();
    };
  }, [points]);
  const hits = points.filter(point => point.rank).length;
  return html`
    <div class="map">
      <div role="img" aria-label="${points.length} points, ${hits} of them hits" ref=${element} />
      ${hover && html`<${Tooltip} db=${db} collection=${collection} ...${hover} />`}
    </div>
    <p class="legend">
      ${groups.map(({label, color}) => html`<span title=${label}><i style=${{background: color}} /> ${label.slice(0, LEGEND_CHARS) || '(empty)'}</span>`)}
      ${hits > 0 && html`<span><i class="ring" /> hits</span>`}
    </p>`;
}

/** `rows` have a key and a vector. */
function Projected({db, collection, field, rows, hitKeys, colorBy}) {
  const key = api.keyField(collection), keys = rows.map(row => row[key]);
  const metric = collection.indexes.find(index => index.fieldName === field.name)?.metricType;
  const vectors = useMemo(() => rows.map(row => coordinatesOf(field, row[field.name])), [JSON.stringify(keys)]);
  const positions = useProjection(vectors, metric === 'COSINE');
  const colors = useLoad(async () => (colorBy === NO_FIELD ? [] : readColors(db, collection, keys, colorBy)), [keys, colorBy]);
  const plot = useMemo(() => {
    if (!positions.data || !colors.data) return undefined;
    const values = new Map(colors.data.map(row => [row[key], row[colorBy]]));
    const groups = [...groupsOf([...values.values()]), {label: colorBy === NO_FIELD ? 'rows' : 'other', color: OTHER_COLOR, has: () => true}];
    const points = positions.data.map(([x, y], i) =>
      ({key: keys[i], x, y, group: groups.find(group => group.has(values.get(keys[i]))), rank: hitKeys.indexOf(keys[i]) + 1 || undefined}));
    return {points, groups: groups.filter(group => points.some(point => point.group === group))};
  }, [positions.data, colors.data, JSON.stringify(hitKeys)]);
  return html`<${Loaded} state=${{data: plot, error: positions.error ?? colors.error}}>${() =>
    html`<${Scatter} db=${db} collection=${collection} ...${plot} />`}<//>`;
}

/** `hitKeys` are the primary keys of a search's hits, in the order of their ranks. Those outside the sample are added to it. */
export function VectorMap({db, collection, annsField, hitKeys = []}) {
  const fields = plottableFields(collection), key = api.keyField(collection);
  const [chosen, setChosen] = useState({});
  const field = fields.find(each => each.name === (chosen.field ?? annsField)) ?? fields[0];
  const sample = useLoad(async () => {
    const {rows, total} = await readSample(db, collection, field);
    return {rows, total, colorFields: await findColorFields(db, collection, rows.map(row => row[key]))};
  }, [field.name]);
  const missing = sample.data ? hitKeys.filter(hit => !sample.data.rows.some(row => row[key] === hit)) : [];
  const added = useLoad(() => api.getRows(db, collection, missing, [field.name]), [field.name, missing]);
  const content = ({rows: sampled, total, colorFields}) => {
    const rows = [...sampled, ...(missing.length > 0 ? added.data ?? [] : [])].filter(row => row[field.name] !== null);
    const colorBy = chosen.colorBy ?? colorFields[0] ?? NO_FIELD;
    return rows.length === 0 ? html`<${Empty}>There are no vectors to plot.<//>` : html`
      <div class="toolbar">
        ${fields.length > 1 && html`<${Select} label="Vectors" value=${field.name} options=${fields.map(each => each.name)}
                                               onChange=${name => setChosen({...chosen, field: name})} />`}
        <${Select} label="Color by" value=${colorBy} options=${[...colorFields, NO_FIELD]} onChange=${name => setChosen({...chosen, colorBy: name})} />
      </div>
      <${Alert} error=${added.error} />
      <${Projected} key=${field.name} db=${db} collection=${collection} field=${field} rows=${rows} hitKeys=${hitKeys} colorBy=${colorBy} />
      <small>
        ${number(rows.length)} of ${number(total)} rows. Nearby points have similar vectors; longer distances mean little.
        Point at a row to see it, drag to zoom, and double-click to zoom out.
      </small>`;
  };
  return html`<${Card} title="Map"><${Loaded} state=${sample}>${content}<//><//>`;
}
