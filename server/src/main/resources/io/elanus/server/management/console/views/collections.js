// The collections of a database. Only those on the current page are described and counted.

import {Confirmation} from '../actions.js';
import * as api from '../api.js';
import {CreateCollection} from '../forms.js';
import {SAMPLE, loadSample} from '../sample.js';
import {Alert, Badge, Card, Field, Loaded, PAGE, PagedTable, Pager, Select, Table, bytes, html, link, naturalOrder, number, useLoad,
  useState} from '../ui.js';

export function DatabaseSelect({db, onChange}) {
  // A user who may not list databases can still use the current one.
  const {data = []} = useLoad(() => api.rest('databases/list'), []);
  return html`<${Select} label="Database" value=${db} options=${[...new Set([...data, db])].sort(naturalOrder)} onChange=${onChange} />`;
}

export const useCollectionNames = db => useLoad(async () => (await api.rest('collections/list', {dbName: db})).sort(naturalOrder), [db], 10_000);

export function LoadState({collection}) {
  const [tone, text] = {LoadStateLoaded: ['good', 'loaded'], LoadStateLoading: ['warn', 'loading']}[collection.load] ?? ['', 'not loaded'];
  return html`<${Badge} tone=${tone}>${text}<//>`;
}

export function RowCount({count}) {
  if (count instanceof Error) return html`<span class="muted" title=${count.message}>unavailable</span>`;
  return count.exact ? number(count.rows) : html`
    <span title="The collection is idle, is not loaded or has row policies, so deleted rows are counted until a compaction removes them.">
      ${number(count.rows)} <span class="muted">stored</span>
    </span>`;
}

async function summarize(db, name) {
  try {
    const collection = await api.rest('collections/describe', {dbName: db, collectionName: name});
    return {name, collection, count: await api.countRows(db, collection).catch(error => error)};
  } catch (error) {
    return {name, count: error};
  }
}

// The response covers all collections, so it is not requested often.
export const useStoredSizes = () => useLoad(api.storedSizes, [], 30_000);

/** `sizes` is the result of useStoredSizes. */
export function StoredSize({sizes, collection}) {
  if (!sizes.data) return sizes.error ? html`<span class="muted" title=${sizes.error.message}>unavailable</span>` : '…';
  const size = sizes.data[collection.collectionID];
  return html`<span class=${size ? '' : 'muted'} title="The size of the flushed rows. Recent rows are in the WAL.">${size ? bytes(size) : 'not flushed'}</span>`;
}

/** The recall that the proxy has sampled, which only administrators and monitors may see. */
export const useRecalls = session => useLoad(async () => (session.monitor ? api.sampledRecalls() : []), [], 10_000).data ?? [];

export function Recall({recalls, collection}) {
  const sample = recalls.find(each => String(each.collectionId) === String(collection.collectionID));
  return sample
    ? html`<span title="The share of the true nearest rows that ${number(sample.queries)} sampled searches found. The target is ${sample.target}.">
        ${sample.recall.toFixed(3)}</span>`
    : html`<span class="muted" title="The server compares a sample of the approximate searches with exact ones. The first result can take minutes.">
        not measured</span>`;
}

function Page({db, names, session}) {
  const {data} = useLoad(() => Promise.all(names.map(name => summarize(db, name))), [db, names], 10_000);
  const sizes = useStoredSizes(), recalls = useRecalls(session);
  const vectors = collection => collection.fields.filter(api.isVector).map(field => `${field.name} (${api.dimensionOf(field) || 'sparse'})`).join(', ');
  return html`<${Table} rows=${data ?? names.map(name => ({name}))} empty="No collection matches the filter." columns=${[
    ['Name', ({name}) => html`<a href=${link('collection', {db, name})}>${name}</a>`, 'key'],
    ['State', ({collection}) => collection && html`<${LoadState} collection=${collection} />`],
    ['Rows', ({count}) => (count ? html`<${RowCount} count=${count} />` : '…'), 'number'],
    ['Size', ({collection}) => collection && html`<${StoredSize} sizes=${sizes} collection=${collection} />`, 'number'],
    session.monitor && ['Recall', ({collection}) => collection && html`<${Recall} recalls=${recalls} collection=${collection} />`, 'number'],
    ['Vector fields', ({collection}) => collection && vectors(collection), 'key'],
    ['Aliases', ({collection}) => collection?.aliases.join(', ')],
  ].filter(Boolean)} />`;
}

const Welcome = ({session, children}) => html`
  <div class="welcome">
    <section>
      <h2>Try a sample</h2>
      <p>Search about a thousand dictionary definitions by meaning, see them on a map, and copy the request into your program. Nothing is downloaded.</p>
      ${children}
    </section>
    <section>
      <h2>Import your files</h2>
      <p>Create a collection here, and add a CSV or JSON Lines file to it. Documents and larger files need the command line.</p>
      <pre>elanus import DIRECTORY --collection docs</pre>
    </section>
    <section>
      <h2>Connect a client</h2>
      <p>Give this address to a Milvus SDK, or to an application that supports Milvus.</p>
      <pre>${api.clientUri(session)}</pre>
    </section>
  </div>`;

/** The dropped collections of all databases, since a collection's database may have been dropped too. */
function Dropped() {
  const state = useLoad(() => api.rest('collections/list_dropped'), [], 10_000);
  const [chosen, setChosen] = useState();
  if (state.error ? api.isDenied(state.error) : !state.data?.length) return null;
  const time = instant => new Date(instant).toLocaleString('en-GB', {dateStyle: 'medium', timeStyle: 'medium'});
  const newestFirst = (a, b) => new Date(b.droppedAt) - new Date(a.droppedAt);
  // The server's advice names the option of the command line.
  const undrop = names => api.rest('collections/undrop', {collectionID: chosen.collectionID, ...names})
    .catch(error => Promise.reject(new Error(error.message.replace(' (--as)', ''))));
  const nameOf = each => `${each.dbName}.${each.collectionName}`;
  return html`
    <${Card} title="Recently dropped">
      <${Loaded} state=${state}>${dropped => html`<${PagedTable} rows=${dropped.toSorted(newestFirst)} columns=${[
        ['Action', each => html`<button onClick=${() => setChosen(each)}>Undrop</button>`, 'key'],
        ['Collection', nameOf, 'key'],
        ['Dropped', each => time(each.droppedAt), 'key'],
        ['Retained until', each => time(each.expiresAt), 'key'],
      ]} />`}<//>
      ${chosen && html`
        <${Confirmation} verb="Undrop" name=${nameOf(chosen)} run=${undrop} onClose=${() => setChosen(null)}>
          <p>It returns with its rows and indexes, but released and without its grants.</p>
          <${Field} label="New database (optional)"><input name="newDbName" placeholder=${chosen.dbName} /><//>
          <${Field} label="New name (optional)"><input name="newCollectionName" placeholder=${chosen.collectionName} /><//>
        <//>`}
    <//>`;
}

export function Collections({params: {db = 'default'}, session}) {
  const [filter, setFilter] = useState('');
  const [chosenPage, setPage] = useState(0);
  const [isCreating, setCreating] = useState(false);
  const [sample, setSample] = useState({});
  const state = useCollectionNames(db);
  const startSample = () => {
    setSample({isRunning: true});
    loadSample(db).then(() => location.assign(link('search', {db, name: SAMPLE})), error => setSample({error}));
  };
  const sampleButton = type =>
    html`<button class=${type} disabled=${sample.isRunning} onClick=${startSample}>${sample.isRunning ? 'Loading the sample…' : 'Load the sample'}</button>`;
  // A second load would overwrite the user's edits, unless the first has failed.
  const offersSample = state.data?.length > 0 && (!state.data.includes(SAMPLE) || sample.isRunning || sample.error);
  const list = all => {
    if (all.length === 0) {
      return html`
        <p class="muted">This database has no collections${session.user && ' that you can see'}.</p>
        <${Welcome} session=${session}>${sampleButton('primary')}<//>`;
    }
    const names = all.filter(name => name.toLowerCase().includes(filter.toLowerCase()));
    const page = chosenPage * PAGE < names.length ? chosenPage : 0;
    const shown = names.slice(page * PAGE, (page + 1) * PAGE);
    return html`<${Page} db=${db} names=${shown} session=${session} /><${Pager} page=${page} shown=${shown.length} total=${names.length} onChange=${setPage} />`;
  };
  const onFilter = event => {
    setFilter(event.target.value);
    setPage(0);
  };
  return html`
    <header>
      <h1>Collections</h1>
      <div class="buttons">${offersSample && sampleButton('')}<button onClick=${() => setCreating(true)}>Create collection</button></div>
    </header>
    ${isCreating && html`<${CreateCollection} db=${db} session=${session} onClose=${() => setCreating(false)} />`}
    <${Alert} error=${sample.error} />
    <div class="toolbar">
      <${DatabaseSelect} db=${db} onChange=${next => location.assign(link('collections', {db: next}))} />
      <${Field} label="Filter by name"><input type="search" value=${filter} onInput=${onFilter} /><//>
    </div>
    <div class="card"><${Loaded} state=${state}>${list}<//></div>
    ${session.monitor && html`<${Dropped} />`}`;
}
