// The collections of a database. Only those on the current page are described and counted.

import {Confirmation} from '../actions.js';
import * as api from '../api.js';
import {Badge, Card, Empty, Field, Loaded, PAGE, PagedTable, Pager, Select, Table, html, link, naturalOrder, number, useLoad,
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
    <span title="The collection is idle or not loaded, so deleted rows are counted until a compaction removes them.">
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

function Page({db, names}) {
  const {data} = useLoad(() => Promise.all(names.map(name => summarize(db, name))), [db, names], 10_000);
  const vectors = collection => collection.fields.filter(api.isVector).map(field => {
    const dim = field.params?.find(param => param.key === 'dim');
    return `${field.name} (${dim ? dim.value : 'sparse'})`;
  }).join(', ');
  return html`<${Table} rows=${data ?? names.map(name => ({name}))} empty="No collection matches the filter." columns=${[
    ['Name', ({name}) => html`<a href=${link('collection', {db, name})}>${name}</a>`, 'key'],
    ['State', ({collection}) => collection && html`<${LoadState} collection=${collection} />`],
    ['Rows', ({count}) => (count ? html`<${RowCount} count=${count} />` : '…'), 'number'],
    ['Vector fields', ({collection}) => collection && vectors(collection), 'key'],
    ['Shards', ({collection}) => collection?.shardsNum, 'number'],
    ['Partitions', ({collection}) => collection?.partitionsNum, 'number'],
    ['Aliases', ({collection}) => collection?.aliases.join(', ')],
  ]} />`;
}

/** The dropped collections of all databases, since a collection's database may have been dropped too. */
function Dropped() {
  const state = useLoad(() => api.rest('collections/list_dropped'), [], 10_000);
  const [chosen, setChosen] = useState();
  if (state.error ? api.isDenied(state.error) : !state.data?.length) return null;
  const time = instant => new Date(instant).toLocaleString('en-GB', {dateStyle: 'medium', timeStyle: 'medium'});
  const nameOf = each => `${each.dbName}.${each.collectionName}`;
  return html`
    <${Card} title="Recently dropped">
      <${Loaded} state=${state}>${dropped => html`<${PagedTable} rows=${dropped} columns=${[
        ['Action', each => html`<button onClick=${() => setChosen(each)}>Undrop</button>`, 'key'],
        ['Collection', nameOf, 'key'],
        ['Dropped', each => time(each.droppedAt), 'key'],
        ['Retained until', each => time(each.expiresAt), 'key'],
      ]} />`}<//>
      ${chosen && html`
        <${Confirmation} verb="Undrop" name=${nameOf(chosen)} onClose=${() => setChosen(null)}
                         run=${names => api.rest('collections/undrop', {collectionID: chosen.collectionID, ...names})}>
          <p>It returns with its rows and indexes, but released and without its grants.</p>
          <${Field} label="New database (optional)"><input name="newDbName" placeholder=${chosen.dbName} /><//>
          <${Field} label="New name (optional)"><input name="newCollectionName" placeholder=${chosen.collectionName} /><//>
        <//>`}
    <//>`;
}

export function Collections({params: {db = 'default'}, session}) {
  const [filter, setFilter] = useState('');
  const [chosenPage, setPage] = useState(0);
  const list = all => {
    if (all.length === 0) {
      return html`<${Empty}>
        <p>This database has no collections that you can see.</p>
        <p>Create one from a file: <code>elanus import FILE --collection NAME --embed COLUMN</code></p>
      <//>`;
    }
    const names = all.filter(name => name.toLowerCase().includes(filter.toLowerCase()));
    const page = chosenPage * PAGE < names.length ? chosenPage : 0;
    const shown = names.slice(page * PAGE, (page + 1) * PAGE);
    return html`<${Page} db=${db} names=${shown} /><${Pager} page=${page} shown=${shown.length} total=${names.length} onChange=${setPage} />`;
  };
  const onFilter = event => {
    setFilter(event.target.value);
    setPage(0);
  };
  return html`
    <h1>Collections</h1>
    <div class="toolbar">
      <${DatabaseSelect} db=${db} onChange=${next => location.assign(link('collections', {db: next}))} />
      <${Field} label="Filter by name"><input type="search" value=${filter} onInput=${onFilter} /><//>
    </div>
    <div class="card"><${Loaded} state=${useCollectionNames(db)}>${list}<//></div>
    ${session.monitor && html`<${Dropped} />`}`;
}
