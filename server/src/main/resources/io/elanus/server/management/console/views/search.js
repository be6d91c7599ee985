// A search by text, vector or row, with its hits beside the steps of its execution.

import {NotLoaded} from '../actions.js';
import * as api from '../api.js';
import {Card, Empty, Field, Loaded, Select, Span, bytes, duration, html, link, number, physicalMs, useLoad, useState} from '../ui.js';
import {DatabaseSelect, useCollectionNames} from './collections.js';
import {Hits, findMatches, withoutMarkup} from './hits.js';

// Not a valid name of a field.
const HYBRID = 'all (hybrid)';
const MIN_CANDIDATES = 50;
const MAX_STEPS = 200;
const MAX_SUGGESTIONS = 50;
const PLACEHOLDERS = {text: 'What are you looking for?', vector: '[0.1, 0.2, …]', row: 'The primary key of a row'};

function stepName(step) {
  switch (step.step) {
    case 'Read': return 'total';
    case 'Remote-Read': return 'on another node';
    case 'Proxy-EmbedQuery': return 'embed the query';
    case 'Delegator-CountTerms': return 'count terms for BM25';
    case 'Delegator-Search': return 'search shard';
    case 'Delegator-Query': return 'fetch rows';
    case 'Delegator-waitTSafe': return 'wait for ServiceTime';
    case 'Delegator-Merge': return 'merge, fetch output fields';
    case 'Segment-Search': case 'Segment-Query': return `${step['segment.state']} segment`;
    case 'Joint-Search': return 'search the sealed segments together';
    default: return step.step;
  }
}

function stepDetails({step, startUs, us, steps, failure, 'candidates.scanned': scanned, 'rows.rescored': rescored, 'bytes.read': read, 'filter.conditions': conditions = [], ...facts}) {
  const work = [scanned && `${number(scanned)} candidates scanned`, rescored && `${number(rescored)} rows rescored`, read && `${bytes(read)} read from disk`];
  const has = (name, text) => facts[name] !== undefined && facts[name] !== '' && text(facts[name]);
  const parts = step.startsWith('Segment-') ? [
    has('rows.passed', passed => `${number(passed)} of ${number(facts.rows)} rows passed`),
    has('filter.plan', plan => `filter by ${plan}`),
    has('index', index => `index ${index}`),
    has('rows.indexed', rows => rows > 0 && `${number(rows)} vectors quantized`),
    ...work,
  ] : step === 'Delegator-waitTSafe' ? [
    has('guarantee.timetick', tick => `until a time tick advanced it by ${duration(physicalMs(tick) - physicalMs(facts['service.timetick']))} or more`),
  ] : facts['message.vchannel'] ? [facts['message.vchannel'], ...work] : [...Object.entries(facts).filter(([, value]) => value !== '').map(([name, value]) => `${name.replace('message.', '')} ${value}`), ...work];
  const filter = conditions.map(each => `${each.condition}: ${each.method}, ${number(each.rows)} rows, ${bytes(each.bytes)}`);
  return [...parts, ...filter, failure && `failed: ${failure}`].filter(Boolean).join(' · ');
}

// A count of terms has no hits to merge.
const childrenOf = ({step, steps = []}) => steps.filter(child => step !== 'Delegator-CountTerms' || child.step !== 'Delegator-Merge');
const flatten = (step, depth = 0) => [{step, depth}, ...childrenOf(step).flatMap(child => flatten(child, depth + 1))];

function Waterfall({root}) {
  const steps = flatten(root);
  return html`
    <ol class="waterfall">
      ${steps.slice(0, MAX_STEPS).map(({step, depth}) => html`
        <li>
          <span style=${{paddingLeft: `${depth * 0.8}rem`}}>${stepName(step)}</span>
          <span class="track">
            <${Span} start=${step.startUs} length=${step.us} total=${Math.max(1, root.us)} tone=${step.failure ? 'bad' : `phase${depth % 6 + 1}`} />
          </span>
          <span class="number">${duration(step.us / 1000)}</span>
          <small style=${{paddingLeft: `${depth * 0.8}rem`}}>${stepDetails(step)}</small>
        </li>`)}
    </ol>
    ${steps.length > MAX_STEPS && html`<p class="hint">${number(steps.length - MAX_STEPS)} more steps are not shown.</p>`}`;
}

function queryMembers(mode, query) {
  if (mode === 'text') return {data: [query]};
  if (mode === 'row') return {ids: [query]};
  try {
    return {data: [JSON.parse(/^\s*[[{"]/.test(query) ? query : `[${query}]`)]};
  } catch {
    throw new Error('The vector must be JSON, such as [0.1, 0.2], or {"3": 0.5} for a sparse vector.');
  }
}

/** Sends the same request as `elanus search` (SearchCommand), so that both rank alike. */
function runSearch(dbName, collection, annsFields, {mode, query, filter, limit, consistencyLevel}) {
  const scalars = [...collection.fields.filter(field => !api.isVector(field)).map(field => field.name), collection.enableDynamicField && '$meta'];
  const request = {dbName, collectionName: collection.collectionName, outputFields: scalars.filter(Boolean), limit, consistencyLevel, explain: true};
  const searches = annsFields.map(annsField => ({annsField, filter, ...queryMembers(mode, query)}));
  return searches.length === 1 ? api.call('entities/search', {...request, ...searches[0]}) : api.call('entities/hybrid_search', {
    ...request, search: searches.map(each => ({...each, limit: Math.max(limit, MIN_CANDIDATES)})), rerank: {strategy: 'rrf', params: {k: 1}},
  });
}

const fieldsForText = collection => collection.fields.filter(field => api.isVector(field) && field.isFunctionOutput).map(field => field.name);

function Results({db, collection, search}) {
  const annsFields = search.annsField === HYBRID ? fieldsForText(collection) : [search.annsField];
  const state = useLoad(async () => {
    const response = await runSearch(db, collection, annsFields, search);
    response.data = response.data.map(withoutMarkup);
    return search.mode !== 'text' ? response : findMatches(db, collection, annsFields, search.query, response.data)
      .then(matches => ({...response, matches}), error => ({...response, hint: `Matches are not highlighted: ${error.message}`}));
  }, [search.attempt]);
  return html`<${Loaded} state=${state}>${({data: hits, explain, matches, hint}) => html`
    <div class="grid results">
      <${Card} title="Hits" hint=${hint}><${Hits} db=${db} collection=${collection} hits=${hits} matches=${matches} /><//>
      <${Card} title="Execution" hint=${annsFields.length > 1 && `Each of ${annsFields.join(', ')} is searched, and the ranks are fused.`}>
        <${Waterfall} root=${explain} />
      <//>
    </div>`}<//>`;
}

function SearchForm({db, collection, row}) {
  const fields = collection.fields.filter(api.isVector), forText = fieldsForText(collection);
  const choices = [...(forText.length > 1 ? [HYBRID] : []), ...fields.map(field => field.name)];
  const modesOf = name => (name === HYBRID ? ['text'] : [forText.includes(name) ? 'text' : 'vector', 'row']);
  const forRow = (fields.find(field => field.isFunctionOutput && field.type === 'FloatVector') ?? fields[0]).name;
  const first = row !== undefined ? forRow : forText.length === 1 ? forText[0] : choices[0];
  const [form, setForm] = useState({
    annsField: first, mode: row === undefined ? modesOf(first)[0] : 'row', query: row ?? '', filter: '', limit: 10, consistencyLevel: 'Strong',
  });
  const [search, setSearch] = useState(row === undefined ? null : {...form, attempt: 0});
  const set = changes => setForm(previous => ({...previous, ...changes}));
  const submit = event => {
    event.preventDefault();
    setSearch({...form, attempt: (search?.attempt ?? 0) + 1});
  };
  return html`
    <form class="card" onSubmit=${submit}>
      <div class="toolbar">
        <${Select} label="Search by" value=${form.mode} options=${modesOf(form.annsField)} onChange=${mode => set({mode})} />
        <${Field} label="Query" wide>
          <input required value=${form.query} placeholder=${PLACEHOLDERS[form.mode]} onInput=${event => set({query: event.target.value})} />
        <//>
        <button class="primary">Search</button>
      </div>
      <div class="toolbar">
        <${Select} label="Field" value=${form.annsField} options=${choices}
                   onChange=${annsField => set({annsField, mode: modesOf(annsField).includes(form.mode) ? form.mode : modesOf(annsField)[0]})} />
        <${Field} label="Filter" wide><input value=${form.filter} onInput=${event => set({filter: event.target.value})} /><//>
        <${Field} label="Limit">
          <input type="number" min="1" max="100" required value=${form.limit} onInput=${event => set({limit: event.target.value})} />
        <//>
        <${Select} label="Consistency" value=${form.consistencyLevel} options=${['Strong', 'Bounded', 'Eventually']}
                   onChange=${consistencyLevel => set({consistencyLevel})} />
      </div>
    </form>
    ${search && html`<${Results} db=${db} collection=${collection} search=${search} />`}`;
}

function CollectionSearch({db, name, row}) {
  const state = useLoad(() => api.rest('collections/describe', {dbName: db, collectionName: name}), [db, name], 5000);
  if (state.data && !api.isLoaded(state.data)) return html`<${NotLoaded} db=${db} collection=${state.data} />`;
  return html`<${Loaded} state=${state}>${collection => (collection.fields.some(api.isVector)
    ? html`<${SearchForm} key=${`${collection.collectionID}/${row}`} db=${db} collection=${collection} row=${row} />`
    : html`<${Empty}>The vectors of this collection are in struct arrays, which the console cannot search.<//>`)}<//>`;
}

export function Search({params: {db = 'default', name: chosen, row}}) {
  const names = useCollectionNames(db);
  const [typed, setTyped] = useState(null);
  const name = chosen ?? names.data?.[0];
  const suggestions = (names.data ?? []).filter(each => each.includes(typed ?? '')).slice(0, MAX_SUGGESTIONS);
  const choose = event => {
    location.assign(link('search', event.target.value ? {db, name: event.target.value} : {db}));
    setTyped(null);
  };
  return html`
    <h1>Search</h1>
    <div class="toolbar">
      <${DatabaseSelect} db=${db} onChange=${next => location.assign(link('search', {db: next}))} />
      <${Field} label="Collection" wide>
        <input list="collections" value=${typed ?? name ?? ''} onInput=${event => setTyped(event.target.value)} onChange=${choose} />
      <//>
      <datalist id="collections">${suggestions.map(each => html`<option value=${each} />`)}</datalist>
    </div>
    ${name === undefined
      ? html`<${Loaded} state=${names}>${() => html`<${Empty}>This database has no collection to search.<//>`}<//>`
      : html`<${CollectionSearch} db=${db} name=${name} row=${row} />`}`;
}
