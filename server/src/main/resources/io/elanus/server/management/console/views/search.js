// A search by text, vector or row, with its hits beside their map, its explanation and its code.

import {NotLoaded} from '../actions.js';
import * as api from '../api.js';
import {FilterInput} from '../filters.js';
import {ENGLISH_MODEL, MULTILINGUAL_MODEL, ModelOffer, localModelOf, useModel} from '../models.js';
import {AsPrincipal} from '../principal.js';
import {isSample, sampleQuestions} from '../sample.js';
import {FUZZINESS, propertyOf} from '../typos.js';
import {Card, Empty, Field, Loaded, Select, html, link, useLayoutEffect, useLoad, useState} from '../ui.js';
import {Code} from './code.js';
import {DatabaseSelect, useCollectionNames} from './collections.js';
import {Explanation} from './explanation.js';
import {BM25, Hits, findMatches, separateScores, withoutMarkup} from './hits.js';
import {VectorMap, plottableFields} from './map.js';

// Not a valid name of a field.
const HYBRID = 'all (hybrid)';
const MIN_CANDIDATES = 50, MIN_WEIGHTED_CANDIDATES = 200;
const WEIGHTS = new Map([[ENGLISH_MODEL, [1, 0.03, 0.3]], [MULTILINGUAL_MODEL, [1, 0.02, 0.3]]]);
const HEADINGS = 'the headings above the passage, from elanus import';
const MAX_SUGGESTIONS = 50;
const CONSISTENCY_LEVELS = ['Strong', 'Bounded', 'Eventually'];
const PLACEHOLDERS = {text: 'What are you looking for?', vector: '[0.1, 0.2, …]', row: 'The primary key of a row'};

function queryMembers(mode, query) {
  if (mode === 'text') return {data: [query]};
  if (mode === 'row') return {ids: [query]};
  try {
    return {data: [JSON.parse(/^\s*[[{"]/.test(query) ? query : `[${query}]`)]};
  } catch {
    throw new Error('The vector must be JSON, such as [0.1, 0.2], or {"3": 0.5} for a sparse vector.');
  }
}

/** A keyword search tolerates typos, unless the collection says how many. */
function typoMembers(collection, annsField) {
  const isKeywords = collection.functions.some(each => each.type === BM25 && each.outputFieldNames[0] === annsField);
  return isKeywords && propertyOf(collection, FUZZINESS) === undefined && {searchParams: {[FUZZINESS]: 'auto'}};
}

/** Scores are fused for the passages and the default models, which the weights suit, and ranks otherwise. */
function fuse({fields, functions, indexes}, searches, {query, filter, limit}) {
  const weights = functions.flatMap(each => each.params ?? []).map(param => WEIGHTS.get(param.value)).find(Boolean);
  const fusesScores = !/random_sample/i.test(filter) && fields.some(field => field.description === HEADINGS)
    && weights && indexes.some(index => index.metricType === 'COSINE') && searches.map(each => each.annsField).join() === 'text_dense,text_bm25';
  const limited = (list, candidates) => list.map(each => ({...each, limit: Math.max(limit, candidates)}));
  if (!fusesScores) return {search: limited(searches, MIN_CANDIDATES), rerank: {strategy: 'rrf', params: {k: 1}}};
  const phrase = `phrase_match(text, ${JSON.stringify(query)})`;
  const phraseSearch = {...searches[1], filter: filter.trim() ? `(${filter}) and ${phrase}` : phrase};
  return {search: limited([...searches, phraseSearch], MIN_WEIGHTED_CANDIDATES), rerank: {strategy: 'weighted', params: {weights, norm_score: false}}};
}

/** Returns the same request as `elanus search` (SearchCommand) sends, so that both rank alike. */
function searchRequest(dbName, collection, annsFields, {mode, query, filter, limit, consistencyLevel}) {
  const target = {dbName, collectionName: collection.collectionName};
  const output = {limit: Number(limit), outputFields: api.scalarFields(collection), consistencyLevel};
  const searches = annsFields.map(annsField => ({annsField, ...queryMembers(mode, query), filter, ...(mode === 'text' && typoMembers(collection, annsField))}));
  return searches.length === 1
    ? {route: 'entities/search', request: {...target, ...searches[0], ...output}}
    : {route: 'entities/hybrid_search', request: {...target, ...fuse(collection, searches, {query, filter, limit}), ...output}};
}

const fieldsForText = collection => collection.fields.filter(field => api.isVector(field) && field.isFunctionOutput).map(field => field.name);

function titleOf({question, mode, query}, collection, annsFields) {
  if (question) return `Hits for “${question}”`;
  if (mode !== 'text' || annsFields.length > 1) return 'Hits';
  const {type} = collection.functions.find(each => each.outputFieldNames.includes(annsFields[0]));
  return `Hits for “${query.length > 100 ? `${query.slice(0, 100)}…` : query}”${{1: ', by keywords', 2: ', by meaning'}[type] ?? ''}`;
}

async function findHits(db, collection, annsFields, search) {
  const call = searchRequest(db, collection, annsFields, search);
  const {data, explain} = await api.call(call.route, {...call.request, explain: true});
  const result = {call, explain, ...await separateScores(db, collection, data.map(withoutMarkup))};
  return search.mode !== 'text' ? result : findMatches(db, collection, annsFields, search.query, result.hits)
    .then(matches => ({...result, matches}), error => ({...result, hint: `Matches are not highlighted: ${error.message}`}));
}

/** While the search `isWaiting`, its fields are not known yet. */
function Results({db, collection, search, attempt, annsFields, isWaiting, session}) {
  const state = useLoad(async () => {
    if (isWaiting) return undefined;
    // Below cluster version 13, the server refuses the default fuzziness. Only an administrator may ask for the version.
    return findHits(db, collection, annsFields, search).catch(error => {
      if (!error.message.includes(FUZZINESS)) throw error;
      return findHits(db, {...collection, properties: [{key: FUZZINESS, value: '0'}]}, annsFields, search);
    });
  }, [search, attempt, annsFields, isWaiting]);
  // The map stays in place from one search to the next, because its sample and projection are expensive.
  return html`
    <div class="grid">
      <${Card} title=${isWaiting ? 'Hits' : titleOf(search, collection, annsFields)} hint=${state.data?.hint}>
        <${Loaded} state=${state}>${({hits, matches}) =>
          html`<${Hits} db=${db} collection=${collection} hits=${hits} matches=${matches} filter=${search.filter} />`}<//>
      <//>
      <div>
        ${plottableFields(collection).length > 0 && html`<${VectorMap} db=${db} collection=${collection} annsField=${annsFields[0]}
          hitKeys=${state.data?.hits.flatMap(hit => hit[api.keyField(collection)] ?? [])} />`}
        ${state.data && html`
          <${Explanation} root=${state.data.explain} hint=${annsFields.length > 1 && `Each of ${annsFields.join(', ')} is searched, and the hits are merged.`} />
          <${Code} session=${session} collection=${collection} ...${state.data.call} />`}
      </div>
    </div>`;
}

/** The questions of the sample. `state` is the result of their load. */
const Questions = ({state, current, onAsk}) => html`<${Loaded} state=${state}>${questions => html`
  <div class="choices">
    ${questions.map(({text}) => html`<button type="button" aria-pressed=${text === current} onClick=${() => onAsk(text)}>${text}</button>`)}
  </div>
  <small>These questions come with their embeddings, so they are searched by meaning even without the model.</small>`}<//>`;

/**
 * The search is in `params`, so that Back and a reload keep it: a `text`, a `vector`, a `row` or a `question` of the sample, and
 * optionally `field`, `filter`, `limit` and `consistency`.
 */
function SearchForm({db, collection, params, session}) {
  const local = localModelOf(collection), model = useModel(local.request);
  const fields = collection.fields.filter(api.isVector), forText = fieldsForText(collection);
  const others = forText.filter(name => name !== local.output), usable = model.isMissing && others.length > 0 ? others : forText;
  const choices = [...(forText.length > 1 ? [HYBRID] : []), ...fields.map(field => field.name)];
  const modesOf = name => (name === HYBRID ? ['text'] : [forText.includes(name) ? 'text' : 'vector', 'row']);
  const forRow = (fields.find(field => field.isFunctionOutput && field.type === 'FloatVector') ?? fields[0]).name;
  // In the sample's short definitions, the keywords of a question would add wrong hits.
  const first = usable.length === 1 || isSample(collection) ? usable[0] : choices[0];
  // Until the user chooses a field, it follows the model, so that a search is repeated by meaning when the download ends.
  const blank = {annsField: null, mode: modesOf(first)[0], query: ''};
  const fieldOf = ({annsField}) => annsField ?? first;
  const fieldFor = (mode, ...preferred) =>
    [...preferred, null, forRow, ...choices].find(name => (name === null || choices.includes(name)) && modesOf(name ?? first).includes(mode));
  const modes = Object.keys(PLACEHOLDERS).filter(mode => choices.some(name => modesOf(name).includes(mode)));
  const given = modes.find(mode => mode in params), address = JSON.stringify(params);
  const stated = {
    ...(given ? {annsField: fieldFor(given, params.field, given === 'row' ? forRow : null), mode: given, query: params[given]} : blank),
    filter: params.filter ?? '', limit: params.limit ?? 10,
    consistencyLevel: CONSISTENCY_LEVELS.includes(params.consistency) ? params.consistency : CONSISTENCY_LEVELS[0],
  };
  const questions = useLoad(async () => (isSample(collection) ? sampleQuestions() : []), []);
  const question = questions.data?.find(each => each.text === params.question) ?? questions.data?.[0];
  const search = given ? stated
    : question && {...stated, annsField: question.annsField, mode: 'vector', query: JSON.stringify(question.vector), question: question.text};
  const [form, setForm] = useState(stated);
  useLayoutEffect(() => setForm(stated), [address]);
  const [attempt, setAttempt] = useState(0);
  const set = changes => setForm(previous => ({...previous, ...changes}));
  const run = query => {
    const {filter, limit, consistencyLevel: consistency} = form;
    const next = link('search', {db, name: collection.collectionName, ...query, ...(filter && {filter}), limit, consistency});
    if (next === location.hash) setAttempt(attempt + 1);
    else location.assign(next);
  };
  const submit = event => {
    event.preventDefault();
    const field = form.mode === 'text' ? form.annsField : fieldOf(form);
    run({[form.mode]: form.query, ...(field && {field})});
  };
  const setMode = mode => {
    const lacksModel = mode === 'text' && form.annsField === local.output && model.state !== 'Ready';
    set({mode, annsField: fieldFor(mode, lacksModel ? null : form.annsField)});
  };
  return html`
    <form class="card" onSubmit=${submit}>
      <div class="toolbar">
        <${Select} label="Search by" value=${form.mode} options=${modes} onChange=${setMode} />
        <${Field} label="Query" wide>
          <input required value=${form.query} placeholder=${PLACEHOLDERS[form.mode]} onInput=${event => set({query: event.target.value})} />
        <//>
        <button class="primary">Search</button>
      </div>
      <${ModelOffer} model=${model} session=${session}>
        ${others.length > 0 ? 'Until the model is installed, typed text is searched by keywords, not by meaning.'
          : 'Until the model is installed, typed text cannot be searched.'}
      <//>
      <div class="toolbar">
        <${Select} label="Field" value=${fieldOf(form)} options=${choices}
                   onChange=${annsField => set({annsField, mode: modesOf(annsField).includes(form.mode) ? form.mode : modesOf(annsField)[0]})} />
        <${FilterInput} db=${db} collection=${collection} value=${form.filter} onInput=${event => set({filter: event.target.value})} />
        <${Field} label="Limit">
          <input type="number" min="1" max="100" required value=${form.limit} onInput=${event => set({limit: event.target.value})} />
        <//>
        <${Select} label="Consistency" value=${form.consistencyLevel} options=${CONSISTENCY_LEVELS}
                   onChange=${consistencyLevel => set({consistencyLevel})} />
      </div>
      ${isSample(collection) && html`<${Questions} state=${questions} current=${search?.question} onAsk=${text => run({question: text})} />`}
    </form>
    ${search && html`<${Results} db=${db} collection=${collection} search=${search} attempt=${attempt} session=${session}
      annsFields=${fieldOf(search) === HYBRID ? usable : [fieldOf(search)]} isWaiting=${search.mode === 'text' && model.isPending} />`}`;
}

function CollectionSearch({db, name, params, session}) {
  const state = useLoad(() => api.rest('collections/describe', {dbName: db, collectionName: name}), [db, name], 5000);
  if (state.data && !api.isLoaded(state.data)) return html`<${NotLoaded} db=${db} collection=${state.data} />`;
  return html`<${Loaded} state=${state}>${collection => (collection.fields.some(api.isVector)
    ? html`
      <${AsPrincipal} db=${db} collection=${collection}>
        <${SearchForm} key=${collection.collectionID} db=${db} collection=${collection} params=${params} session=${session} />
      <//>`
    : html`<${Empty}>The vectors of this collection are in struct arrays, which the console cannot search.<//>`)}<//>`;
}

export function Search({params: {db = 'default', name: chosen, ...params}, session}) {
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
      ? html`<${Loaded} state=${names}>${() => html`<${Empty}>This database has no collection to search. <a href=${link('collections', {db})}>Load the sample or create one.</a><//>`}<//>`
      : html`<${CollectionSearch} db=${db} name=${name} params=${params} session=${session} />`}`;
}
