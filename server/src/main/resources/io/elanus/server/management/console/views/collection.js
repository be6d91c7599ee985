// One collection: its rows, map, schema, indexes and segments.

import {Actions, NotLoaded} from '../actions.js';
import * as api from '../api.js';
import {FilterInput} from '../filters.js';
import {DeleteRow, RowForm} from '../forms.js';
import {AsPrincipal} from '../principal.js';
import {Badge, Card, Empty, Loaded, PAGE, PagedTable, Pager, Progress, Stat, Table, html, link, number, rowColumns, useLayoutEffect, useLoad,
  useState} from '../ui.js';
import {AddFile} from './add-file.js';
import {LoadState, Recall, RowCount, StoredSize, useRecalls, useStoredSizes} from './collections.js';
import {VectorMap, plottableFields} from './map.js';

const FUNCTION_TYPES = {1: 'BM25', 2: 'TextEmbedding', 3: 'Rerank', 4: 'MinHash'};
const SEGMENT_STATES = {2: 'growing', 3: 'sealed', 4: 'flushed', 5: 'flushing', 6: 'dropped', 7: 'importing'};

const pairs = (list = []) => list.map(({key, value}) => `${key} = ${value}`).join(', ');

function Rows({db, request, collection, filter, session}) {
  const [{page, attempt}, setQuery] = useState({page: 0, attempt: 0});
  const [typed, setTyped] = useState(filter);
  useLayoutEffect(() => {
    setTyped(filter);
    setQuery({page: 0, attempt});
  }, [filter]);
  const [{Form, row: chosen, closed = 0}, setDialog] = useState({});
  const state = useLoad(
    () => api.rest('entities/query', {...request, filter, limit: PAGE, offset: page * PAGE, consistencyLevel: 'Strong'}),
    [filter, page, attempt, closed]);
  const key = api.keyField(collection);
  const actions = row => html`
    <span class="links">
      <a href=${link('search', {db, name: request.collectionName, ...(filter && {filter}), row: row[key]})}>Find similar</a>
      <button onClick=${() => setDialog({Form: RowForm, row, closed})}>Edit</button>
      <button onClick=${() => setDialog({Form: DeleteRow, row, closed})}>Delete</button>
    </span>`;
  const submit = event => {
    event.preventDefault();
    if (typed === filter) setQuery({page: 0, attempt: attempt + 1});
    else location.assign(link('collection', {db, name: request.collectionName, filter: typed}));
    api.refresh();
  };
  return html`
    <form class="toolbar" onSubmit=${submit}>
      <${FilterInput} db=${db} collection=${collection} version=${closed} value=${typed} onInput=${event => setTyped(event.target.value)} />
      <button>Apply</button>
      <button type="button" onClick=${() => setDialog({Form: RowForm, closed})}>Insert row</button>
      <button type="button" onClick=${() => setDialog({Form: AddFile, closed})}>Add a file</button>
    </form>
    ${Form && html`<${Form} db=${db} collection=${collection} row=${chosen} rowKey=${chosen?.[key]} session=${session}
                            onClose=${() => setDialog({closed: closed + 1})} />`}
    <div class="card">
      <${Loaded} state=${state}>${rows => html`
        <${Table} rows=${rows} columns=${[['Actions', actions, 'key pinned'], ...rowColumns(collection, rows)]}
                  empty=${page > 0 ? 'There are no more rows.' : filter ? 'No row matches the filter.' : 'The collection is empty.'} />`}
      <//>
      <${Pager} page=${page} shown=${state.data?.length ?? 0} onChange=${next => setQuery({page: next, attempt})} />
    </div>`;
}

function Schema({request, collection}) {
  const flags = {primaryKey: 'primary key', autoId: 'auto id', partitionKey: 'partition key', clusteringKey: 'clustering key',
    nullable: 'nullable', isFunctionOutput: 'function output'};
  const members = collection.structFields.flatMap(struct =>
    [struct, ...struct.fields.map(member => ({...member, name: `${struct.name}[${member.name}]`}))]);
  const partitions = useLoad(() => api.rest('partitions/list', request), []);
  return html`
    <${Card} title="Fields" hint=${collection.enableDynamicField && 'Rows may also have dynamic keys.'}>
      <${Table} rows=${[...collection.fields, ...members]} columns=${[
        ['Name', field => field.name, 'key'],
        ['Type', field => field.type + (field.elementType ? ` of ${field.elementType}` : ''), 'key'],
        ['Attributes', field => Object.keys(flags).filter(flag => field[flag]).map(flag => html`<${Badge}>${flags[flag]}<//> `)],
        ['Parameters', field => pairs(field.params)],
        ['Default', field => field.defaultValue && String(Object.values(field.defaultValue.Data)[0])],
        ['Description', field => field.description],
      ]} />
    <//>
    ${collection.functions.length > 0 && html`<${Card} title="Functions">
      <${Table} rows=${collection.functions} columns=${[
        ['Name', each => each.name],
        ['Type', each => FUNCTION_TYPES[each.type] ?? each.type],
        ['Input', each => each.inputFieldNames.join(', ')],
        ['Output', each => each.outputFieldNames.join(', ')],
        ['Parameters', each => pairs(each.params)],
      ]} />
    <//>`}
    <div class="grid">
      <${Card} title="Partitions">
        <${Loaded} state=${partitions}>${names => html`<${PagedTable} rows=${names} columns=${[['Name', name => name]]} />`}<//>
      <//>
      <${Card} title="Properties">
        <${Table} rows=${collection.properties} empty="No property is set." columns=${[['Key', each => each.key], ['Value', each => each.value]]} />
      <//>
    </div>`;
}

function indexType(index) {
  const servedBy = index.indexParams.find(param => param.key === 'elanus.servedBy');
  return servedBy ? `${index.indexType}, served by ${servedBy.value}` : index.indexType;
}

function Indexes({request, collection}) {
  const names = collection.indexes.map(index => index.indexName);
  const state = useLoad(
    async () => (await Promise.all(names.map(indexName => api.rest('indexes/describe', {...request, indexName})))).flat(), names, 3000);
  const tones = {Finished: 'good', Failed: 'bad'};
  return html`<div class="card"><${Loaded} state=${state}>${indexes => html`
    <${Table} rows=${indexes} empty="The collection has no index. Every vector field needs one before it can be loaded." columns=${[
      ['Name', index => index.indexName, 'key'],
      ['Field', index => index.fieldName, 'key'],
      ['Type', indexType, 'key'],
      ['Metric', index => index.metricType],
      ['State', index => index.indexState === 'Finished' && index.totalRows === 0 ? html`<${Badge}>Waiting for a flush<//>` :
        html`<${Badge} tone=${tones[index.indexState] ?? 'warn'}>${index.indexState}<//> ${index.failReason}`],
      ['Flushed rows indexed', index => index.totalRows === 0 ? html`<span class="muted">New rows are searchable without it.</span>` :
        html`<${Progress} value=${index.indexedRows} max=${index.totalRows} label="${number(index.indexedRows)} of ${number(index.totalRows)}" />`],
    ]} />`}<//></div>`;
}

function Segments({request, collection, count}) {
  const empty = count.rows > 0
    ? `All rows (${number(count.rows)}) are in growing segments, and durable in the WAL. Segments are listed after a flush, which also happens automatically.`
    : 'No segment has been flushed yet.';
  const state = useLoad(() => api.rest('segments/describe', {dbName: request.dbName, collectionID: collection.collectionID}), [], 5000);
  return html`<div class="card"><${Loaded} state=${state}>${({segmentInfos}) => html`
    <${PagedTable} rows=${segmentInfos} empty=${empty} columns=${[
      ['Segment', segment => segment.segmentID, 'key'],
      ['State', segment => SEGMENT_STATES[segment.state] ?? segment.state],
      ['Rows', segment => number(segment.numRows), 'number'],
      ['Partition', segment => segment.partitionID, 'key'],
      ['Shard', segment => segment.vChannel],
    ]} />`}<//></div>`;
}

const MapTab = ({db, collection}) => (plottableFields(collection).length > 0
  ? html`<${VectorMap} db=${db} collection=${collection} />`
  : html`<${Empty}>The map needs a field of dense or binary vectors.<//>`);

const TABS = new Map([['rows', Rows], ['map', MapTab], ['schema', Schema], ['indexes', Indexes], ['segments', Segments]]);

function Tab({name, ...props}) {
  const {db, collection} = props, content = html`<${TABS.get(name)} ...${props} />`;
  if (!['rows', 'map'].includes(name)) return content;
  return html`<${api.isLoaded(collection) ? AsPrincipal : NotLoaded} db=${db} collection=${collection}>${content}<//>`;
}

/** Any user may describe a collection, but only one with a grant on it finds it in the list. */
async function describe(request) {
  const {dbName, collectionName} = request;
  const collection = await api.rest('collections/describe', request);
  const count = await api.countRows(dbName, collection).catch(error => error);
  const isForeign = api.isDenied(count) && !collection.aliases.includes(collectionName)
    && !(await api.rest('collections/list', {dbName})).includes(collectionName);
  return isForeign ? {} : {collection, count};
}

export function Collection({params: {db = 'default', name = '', tab, filter = ''}, session}) {
  const request = {dbName: db, collectionName: name};
  const state = useLoad(() => describe(request), [db, name], 5000);
  const sizes = useStoredSizes(), recalls = useRecalls(session);
  const described = state.data?.collection;
  const current = TABS.has(tab) ? tab : 'rows';
  return html`
    <header>
      <h1><a href=${link('collections', {db})}>${db}</a> <span class="muted">/</span> ${name.split(/(?<=_)/).map(part => [part, html`<wbr />`])}</h1>
      ${described && html`<${Actions} key=${described.collectionID} db=${db} collection=${described}
        verbs=${[described.load === 'LoadStateNotLoad' ? 'Load' : 'Release', 'Flush', 'Compact', 'Drop']} />`}
    </header>
    <${Loaded} state=${state}>${({collection, count}) => !collection ? html`<${Empty}>You have no privileges on this collection.<//>` : html`
      ${collection.description && html`<p class="hint">${collection.description}</p>`}
      <dl class="stats">
        <${Stat} label="Rows"><${RowCount} count=${count} /><//>
        <${Stat} label="Size"><${StoredSize} sizes=${sizes} collection=${collection} /><//>
        ${session.monitor && html`<${Stat} label="Recall"><${Recall} recalls=${recalls} collection=${collection} /><//>`}
        <${Stat} label="State"><${LoadState} collection=${collection} /><//>
        <${Stat} label="Shards, partitions">${collection.shardsNum}, ${number(collection.partitionsNum)}<//>
        <${Stat} label="Consistency">${collection.consistencyLevel}<//>
      </dl>
      <nav class="tabs" aria-label="Collection">
        ${[...TABS.keys()].map(key =>
          html`<a href=${link('collection', {db, name, tab: key})} aria-current=${key === current ? 'page' : null}>${key}</a>`)}
        <a href=${link('search', {db, name})}>search</a>
      </nav>
      <${Tab} key=${collection.collectionID} name=${current} db=${db} request=${request} collection=${collection} count=${count}
              filter=${filter} session=${session} />`}
    <//>`;
}
