// Calls to the management port. Every function rejects with an Error whose message can be shown to the user,
// and which has the `code` of the REST API if the server has sent one.

import {parseExactly} from './values.js';

const BASE = '/api/v1/_console/';
const CREDENTIALS = 'elanus.authorization';
const NEED_AUTHENTICATE = 1800;
const TIMEOUT_MS = 60_000;

/** Keeps the credentials until the tab is closed. */
export function signIn(user, password) {
  const bytes = new TextEncoder().encode(`${user}:${password}`);
  sessionStorage.setItem(CREDENTIALS, 'Basic ' + btoa(String.fromCharCode(...bytes)));
}

export function signOut() {
  sessionStorage.removeItem(CREDENTIALS);
}

/** Parses JSON. Integers that a JavaScript number would round, such as ids, become strings. */
function parse(text) {
  return JSON.parse(text, (_, value, context) =>
    typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source) ? context.source : value);
}

function expire() {
  dispatchEvent(new Event('session-expired'));
  return new Error('The session has expired.');
}

async function fetchText(path, body, headers) {
  let response;
  try {
    response = await fetch(path, {
      method: body === undefined ? 'GET' : 'POST',
      body,
      // These keep the browser from adding a password that it has cached, and from prompting for one. Omitting credentials
      // would do the same, but would also withhold the certificate for mutual TLS.
      headers: {Authorization: sessionStorage.getItem(CREDENTIALS) ?? '', 'X-Requested-With': 'console', ...headers},
      cache: 'no-store',
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
  } catch (error) {
    throw new Error(error.name === 'TimeoutError' ? 'The server did not respond in time.' : 'The server is not reachable.');
  }
  const text = await response.text();
  if (response.status === 401) throw expire();
  if (!response.ok) throw new Error(text.startsWith('{') ? parse(text).message : text);
  return text;
}

export async function get(path, body, parser = parse, headers = {}) {
  const text = await fetchText(path, body, headers), json = parse(text);
  if (json.code === NEED_AUTHENTICATE) throw expire();
  if (json.code) throw Object.assign(new Error(json.message), {code: json.code});
  return parser === parse ? json : parser(text);
}

export const session = () => get(BASE + 'session');
export const view = name => get(BASE + 'views/' + name);
export const openApi = () => get(BASE + 'openapi.json');

/** Sends JSON text to a route of the REST API and returns the text of the response, whatever its code. */
export const send = (route, body) => fetchText(BASE + 'rest/' + route, body);

/** Calls a route of the REST API and returns the whole response. */
export const call = (route, request = {}) => get(BASE + 'rest/' + route, JSON.stringify(request));

/** Calls a route of the REST API and returns its `data`. */
export const rest = async (route, request) => (await call(route, request)).data;

/** Sends the JSON text of a write, which the server applies only once for the same `key`, and returns its `data`. */
export const writeOnce = async (route, body, key) => (await get(BASE + 'rest/' + route, body, parse, {'Idempotency-Key': key})).data;

/** Returns the totals of /metrics as a Map from each name to a list of {labels, value}. */
export async function metrics() {
  const series = new Map();
  for (const [, name, labels, value] of (await fetchText('/metrics?names=false')).matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
    const pairs = [...(labels ?? '').matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(match => match.slice(1));
    if (!series.has(name)) series.set(name, []);
    series.get(name).push({labels: Object.fromEntries(pairs), value: Number(value)});
  }
  return series;
}

/** Returns the number of rows, which is exact if the collection is open and otherwise includes deleted rows. */
export async function countRows(dbName, collection) {
  const request = {dbName, collectionName: collection.collectionName};
  // A query would reopen an idle collection, omit released partitions, and need a principal under row policies.
  const hasPolicies = collection.properties?.some(({key, value}) => key === 'rls.enabled' && /^(true|t|1)$/i.test(value));
  if (!isLoaded(collection) || collection.closed || collection.partlyLoaded || hasPolicies) {
    return {rows: (await rest('collections/get_stats', request)).rowCount, exact: false};
  }
  const [row] = await rest('entities/query', {...request, outputFields: ['count(*)'], consistencyLevel: 'Strong'});
  return {rows: row['count(*)'], exact: true};
}

/** Returns the members of a request that select the rows with the primary `keys`. */
export function keyFilter(collection, keys) {
  const {name, type} = collection.fields.find(field => field.primaryKey);
  return {filter: `${name} in {keys}`, exprParams: {keys: type === 'Int64' ? parseExactly(`[${keys}]`) : keys}};
}

/** Returns the partitions that a request can name, or undefined if the server chooses them. */
export const partitionsOf = (dbName, {collectionName, partitionsNum, fields}) =>
  (partitionsNum === 1 || fields.some(field => field.partitionKey) ? undefined : rest('partitions/list', {dbName, collectionName}));

/** Queries the rows with the primary `keys`. The partitions are named, because a query would skip those that are not loaded. */
export async function queryKeys(dbName, collection, keys, members) {
  const request = {
    dbName, collectionName: collection.collectionName, ...keyFilter(collection, keys), ...members,
    partitionNames: members.partitionNames ?? await partitionsOf(dbName, collection), consistencyLevel: 'Strong',
  };
  try {
    return await rest('entities/query', request);
  } catch (error) {
    throw error.message.includes('partition not loaded') ? new Error('Load all partitions first, because any of them may have this key.') : error;
  }
}

/** Returns the rows with the primary `keys`, in any order. `parser` converts the text of the response. */
export async function getRows(dbName, collection, keys, outputFields, parser) {
  if (keys.length === 0) return [];
  const request = {dbName, collectionName: collection.collectionName, id: keys, outputFields, consistencyLevel: 'Strong'};
  return (await get(BASE + 'rest/entities/get', JSON.stringify(request), parser)).data;
}

/** Returns the bytes of the flushed segments of each collection that the user may see, by collection id. */
export const storedSizes = async () => JSON.parse(await rest('quotacenter/describe')).DataCoordMetrics.CollectionBinlogSize;

export const sampledRecalls = () => get('/api/v1/_cluster/recall');

/** Returns the output fields that select everything but vectors. */
export const scalarFields = collection =>
  [...collection.fields.filter(field => !isVector(field)).map(field => field.name), ...(collection.enableDynamicField ? ['$meta'] : [])];

/** Returns the URI for clients. A server that listens on all addresses is reached like its console. */
export const clientUri = ({clientUri: uri}) => uri.replace(/\/\/(0\.0\.0\.0|\[::]):/, `//${location.hostname}:`);

const TEXT_EMBEDDING = 2;

/** Returns the names of the fields whose text a model embeds. */
export const embeddedFields = ({functions}) => functions.filter(each => each.type === TEXT_EMBEDDING).flatMap(each => each.inputFieldNames);

export const paramOf = (field, key) => Number(field.params?.find(param => param.key === key)?.value ?? 0);
export const dimensionOf = field => paramOf(field, 'dim');
export const isEnabled = ({properties}, key) => properties.some(each => each.key === key && /^(t|true|1)$/i.test(each.value));
export const isText = field => ['VarChar', 'Text', 'Timestamptz', 'Geometry'].includes(field.type);
export const isOptional = field => field.nullable || field.defaultValue !== undefined;
export const isLoaded = collection => collection.load === 'LoadStateLoaded';
export const isDenied = error => error?.message.includes('permission deny');
export const keyField = collection => collection.fields.find(field => field.primaryKey).name;
export const isVector = field => field.type.endsWith('Vector');
