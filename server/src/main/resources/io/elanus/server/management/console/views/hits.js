// The hits of a search, with the terms of the query marked in their texts.

import * as api from '../api.js';
import {closestTerms} from '../typos.js';
import {Empty, html, isJoined, link, rowColumns, useState} from '../ui.js';

export const BM25 = 1;
const SOURCE = Symbol('the stored text'), SCORE = Symbol('the score');
const SUMMARY_FIELDS = 6;
const EXCERPT_CHARS = 280, LEAD_CHARS = 80, MAX_PASSAGE_CHARS = 1000;

// Keeps a request below the management port's limit of 1 MB, even if every character is escaped.
const MAX_ANALYZED_CHARS = 150_000;

/** Returns the sorted, disjoint [start, end] in `text` of `tokens`, whose offsets count UTF-8 bytes and may overlap. */
function rangesOf(text, tokens) {
  const bytes = new TextEncoder().encode(text), decoder = new TextDecoder('utf-8', {ignoreBOM: true});
  let offset = 0, index = 0;
  const advance = target => {
    index += decoder.decode(bytes.subarray(offset, target)).length;
    offset = Math.max(offset, target);
    return index;
  };
  return tokens.sort((a, b) => a.startOffset - b.startOffset)
    .map(token => [advance(token.startOffset), advance(token.endOffset)])
    .filter(([start, end]) => start < end);
}

/**
 * Returns a Map from each text field that BM25 has searched to the ranges that match `query` in each hit. The server's
 * highlighter supports neither hybrid searches nor REST, so this compares the tokens of the field's own analyzer.
 */
export async function findMatches(dbName, collection, annsFields, query, hits) {
  const {collectionName, functions, fields} = collection;
  const searched = functions.filter(each => each.type === BM25 && annsFields.includes(each.outputFieldNames[0]));
  const shown = rowColumns(collection, hits).filter(([, , kind]) => ['title', 'text'].includes(kind)).map(([name]) => name);
  const pairs = searched.flatMap(({inputFieldNames: [input]}) =>
    (isJoined(fields.find(field => field.name === input)) ? shown : [input]).map(name => [input, name]));
  return new Map(await Promise.all(pairs.map(async ([fieldName, name]) => {
    const texts = hits.map(hit => (typeof hit[name] === 'string' ? hit[name] : '').slice(0, MAX_ANALYZED_CHARS / hits.length).toWellFormed());
    const {results: [ofQuery, ...ofHits]} =
      await api.rest('common/run_analyzer', {dbName, collectionName, fieldName, text: [query, ...texts], withDetail: true});
    const words = ofQuery.tokens.map(each => ({term: each.token, isLast: each.endOffset === new TextEncoder().encode(query).length}));
    return [name, ofHits.map(({tokens}, i) => {
      const terms = closestTerms(collection, words, new Set(tokens.map(each => each.token)));
      return rangesOf(texts[i], tokens.filter(each => terms.has(each.token)));
    })];
  })));
}

/**
 * The REST API returns the score as `distance`, in place of a stored value of that name. Returns {hits, hint}: the hits with their
 * scores apart and with those values, and a hint if the values cannot be read.
 */
export async function separateScores(db, collection, found) {
  const hits = found.map(({distance, ...row}) => ({...row, [SCORE]: distance})), key = api.keyField(collection);
  const isField = collection.fields.some(field => field.name === 'distance' && !api.isVector(field));
  if (key === 'distance') return {hits, hint: 'The primary key is not shown, because the REST API returns the score under its name.'};
  if (!isField && !collection.enableDynamicField) return {hits};
  try {
    const stored = new Map((await api.getRows(db, collection, hits.map(hit => hit[key]), ['distance'])).map(row => [row[key], row]));
    return {hits: hits.map(hit => ({...hit, ...stored.get(hit[key])}))};
  } catch (error) {
    if (error.isTransient) throw error;
    return {hits, hint: isField && `The field distance is not shown: ${error.message}`};
  }
}

/** Shows all of `text`, or an excerpt that includes the first of `ranges`. */
function Marked({text, ranges = [], isWhole}) {
  // Cuts between words, unless the script has no spaces.
  const cutNear = index => index + (text.slice(index, index + 20).search(/\s|[\udc00-\udfff]/) + 1);
  const first = ranges[0]?.[0] ?? 0;
  const from = isWhole || first < EXCERPT_CHARS - LEAD_CHARS ? 0 : cutNear(first - LEAD_CHARS);
  const to = isWhole ? text.length : cutNear(from + EXCERPT_CHARS);
  const shown = ranges.filter(([start]) => start < to);
  return [
    from > 0 && '… ',
    shown.map(([start, end], i) => [text.slice(shown[i - 1]?.[1] ?? from, start), html`<mark>${text.slice(start, end)}</mark>`]),
    text.slice(shown.at(-1)?.[1] ?? from, to),
    to < text.length && '…',
  ];
}

/**
 * Returns `hit` with a passage as plain text: without its heading, and from Markdown without link targets, emphasis and table rules.
 * A passage is a fragment, which a Markdown renderer would misread.
 */
export function withoutMarkup(hit) {
  if (typeof hit.path !== 'string' || typeof hit.text !== 'string' || hit.text.length > MAX_PASSAGE_CHARS) return hit;
  const body = typeof hit.heading === 'string' && hit.text.startsWith(`${hit.heading}\n`) ? hit.text.slice(hit.heading.length + 1) : hit.text;
  if (!/\.(mdx?|markdown)$/i.test(hit.path)) return body === hit.text ? hit : {...hit, [SOURCE]: hit.text, text: body};
  const plain = prose => prose
    .replace(/^#+ (.*)\n/gm, (line, heading) => heading === hit.heading ? '' : `${heading}\n`)
    .replace(/^\|[-:| ]+$|<!--.*?-->/gm, '')
    .replace(/!?\[([^[\]]*)]\([^()\s]*\)/g, '$1')
    .replace(/(\*\*|`)(\S.*?)\1/g, '$2')
    .replace(/^\|(.*)\|$/gm, (line, cells) => cells.replaceAll(' | ', ' · '));
  const text = body.split(/^```.*$/m).map((part, i) => i % 2 ? part : plain(part)).join('');
  return {...hit, [SOURCE]: hit.text, text: text.replace(/\n+/g, '\n').trim()};
}

function Hit({db, collection, hit, filter, rangesIn}) {
  const {[SCORE]: score, ...row} = hit, key = row[api.keyField(collection)];
  const [isOpen, setOpen] = useState(false);
  const showsSource = isOpen && SOURCE in row;
  if (showsSource) row.text = row[SOURCE];
  const columns = rowColumns(collection, [row]);
  const texts = columns.filter(([name, , kind]) => ['title', 'text'].includes(kind) && typeof row[name] === 'string');
  const others = columns.filter(column => !texts.includes(column));
  const isTelling = ([name, , kind]) => (row[name] ?? '') !== '' && (kind !== 'generated' || (texts.length === 0 && typeof row[name] !== 'string'));
  const summary = others.filter(isTelling).slice(0, SUMMARY_FIELDS);
  return html`
    <li class=${isOpen ? 'open' : ''}>
      ${texts.map(([name, , kind]) =>
        html`<p class=${kind} title=${name}><${Marked} text=${row[name]} ranges=${showsSource ? [] : rangesIn(name)} isWhole=${isOpen} /></p>`)}
      <dl class="fields">${(isOpen ? others : summary).map(([name, value]) => html`<div><dt>${name}</dt><dd>${value(row, isOpen)}</dd></div>`)}</dl>
      <footer>
        <span class="muted">score <data value=${score}>${Number(score).toPrecision(4)}</data></span>
        ${key !== undefined && html`<a href=${link('search', {db, name: collection.collectionName, ...(filter && {filter}), row: key})}>Find similar</a>`}
        <button aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>${isOpen ? 'Show less' : 'Show all'}</button>
      </footer>
    </li>`;
}

/** `hits` are the result of separateScores, `matches` that of findMatches, if any, and `filter` that of the search. */
export const Hits = ({db, collection, hits, matches, filter}) => hits.length === 0 ? html`<${Empty}>No row matches.<//>` : html`
  <ol class="hits">
    ${hits.map((hit, i) => html`<${Hit} db=${db} collection=${collection} hit=${hit} filter=${filter} rangesIn=${name => matches?.get(name)?.[i]} />`)}
  </ol>`;
