// Calls to the management port. Every function rejects with an Error whose message can be shown to the user. The error has the
// `code` of the REST API if the server has sent one, and `isTransient` if the same call may succeed a little later.

import {noteFailure, noteRequest, noteResponse, outageStartMs} from './outage.js';
import {parseExactly} from './values.js';

const BASE = '/api/v1/_console/';
const CREDENTIALS = 'elanus.authorization', CLAIM = 'elanus.claim';
const NEED_AUTHENTICATE = 1800;
const TIMEOUT_MS = 60_000;

// Those of a server that is starting, failing over or overloaded, from "service not ready" to "node not available".
const TRANSIENT_CODES = [1, 2, 4, 8, 12, 103, 106, 202, 401, 503, 901, 902, 905];

const DENIAL = /Privilege(\w+): permission deny to (.*) in the `(.*)` database/;
const FILTER_HINT = 'Quote text, as in zip == "04109", and write a name with spaces or punctuation as $meta["Postal code"].';

const credentials = () => sessionStorage.getItem(CREDENTIALS) ?? '';
const transient = message => Object.assign(new Error(message), {isTransient: true});

/** Repeats the loads that poll, because what they show has changed. */
export const refresh = () => dispatchEvent(new Event('action-done'));

/** Whether the server has stopped accepting the credentials, and the user has not signed in again. */
export let hasSessionEnded = false;

/** Verifies the credentials, and keeps them until the tab is closed. */
export async function signIn(user, password) {
  const authorization = 'Basic ' + btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)));
  const accepted = await get(BASE + 'session', undefined, parse, {Authorization: authorization});
  if (accepted.user === null) throw new Error('The user name or password is wrong.');
  sessionStorage.setItem(CREDENTIALS, authorization);
  hasSessionEnded = false;
  refresh();
}

export function signOut() {
  sessionStorage.removeItem(CREDENTIALS);
}

/** Parses JSON. Integers that a JavaScript number would round, such as ids, become strings. */
function parse(text) {
  return JSON.parse(text, (_, value, context) =>
    typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source) ? context.source : value);
}

/** Forgets the `rejected` credentials, unless the user has entered others since they were sent. */
function endSession(rejected) {
  if (rejected && rejected === credentials()) {
    signOut();
    hasSessionEnded = true;
    refresh();
  }
  return transient('The session has ended.');
}

async function fetchText(path, body, headers) {
  // Each request would count as a failed login.
  if (hasSessionEnded && path !== BASE + 'session') throw endSession();
  const sent = credentials();
  let response, text;
  noteRequest();
  try {
    response = await fetch(path, {
      method: body === undefined ? 'GET' : 'POST',
      body,
      // These keep the browser from adding a password that it has cached, and from prompting for one. Omitting credentials
      // would do the same, but would also withhold the certificate for mutual TLS.
      headers: {Authorization: sent, 'X-Requested-With': 'console', ...headers},
      cache: 'no-store',
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    text = await response.text();
  } catch (error) {
    // If the server responds to other requests, this one is too expensive to be repeated unasked.
    if (error.name === 'TimeoutError') throw Object.assign(new Error('The server did not respond in time.'), {isTransient: Boolean(outageStartMs)});
    noteFailure();
    throw transient('The server is not reachable.');
  }
  noteResponse();
  if (response.status === 401 || text.startsWith(`{"code":${NEED_AUTHENTICATE},`)) throw endSession(sent);
  if (response.ok) return text;
  throw Object.assign(new Error(text.startsWith('{') ? parse(text).message : text), {isTransient: response.status >= 500 || response.status === 429});
}

/** Rewords those errors of the REST API that leave out what a user needs to know. `body` is the text of the request. */
function errorOf({code, message}, body = '{}') {
  const [isDenied, privilege, user, db] = DENIAL.exec(message) ?? [];
  const {collectionName} = isDenied ? JSON.parse(body) : {};
  const text = isDenied ? `The user ${user} lacks the privilege ${privilege} for ${collectionName ? `${db}.${collectionName}` : `the database ${db}`}.`
    : message.includes('cannot parse expression') ? `${message}. ${FILTER_HINT}` : message;
  return Object.assign(new Error(text), {code, isDenied: Boolean(isDenied), isTransient: TRANSIENT_CODES.includes(code)});
}

export async function get(path, body, parser = parse, headers = {}) {
  const text = await fetchText(path, body, headers), json = parse(text);
  if (json.code) throw errorOf(json, body);
  return parser === parse ? json : parser(text);
}

/** Returns who the user is. Its `user` is null if a login is required. */
export async function session() {
  const sent = credentials(), current = await get(BASE + 'session');
  if (current.user === null) endSession(sent);
  else hasSessionEnded = false;
  return current;
}

export const view = name => get(BASE + 'views/' + name);
export const openApi = () => get(BASE + 'openapi.json');

/** Sends JSON text to a route of the REST API and returns the text of the response, whatever its code. */
export const send = (route, body) => fetchText(BASE + 'rest/' + route, body);

/** Returns the members by which the requests for the rows of a collection pass its row policies: {rlsPrincipal}, {skipRls} or {}. */
export const claimOf = (dbName, {collectionName}) => JSON.parse(sessionStorage.getItem(`${CLAIM}.${dbName}.${collectionName}`) ?? '{}');

/** Keeps the result of claimOf until the tab is closed. */
export const setClaim = (dbName, {collectionName}, claim) => sessionStorage.setItem(`${CLAIM}.${dbName}.${collectionName}`, JSON.stringify(claim));

/** The claim is added to the text of the request, because parsing and writing it again would round large integers. */
function post(route, body, parser, headers) {
  const request = route.startsWith('entities/') && JSON.parse(body);
  const members = request ? JSON.stringify(claimOf(request.dbName, request)).slice(1, -1) : '';
  return get(BASE + 'rest/' + route, members ? `{${members},${body.slice(1)}` : body, parser, headers);
}

/** Calls a route of the REST API and returns the whole response. */
export const call = (route, request = {}) => post(route, JSON.stringify(request));

/** Calls a route of the REST API and returns its `data`. */
export const rest = async (route, request) => (await call(route, request)).data;

/** Sends the JSON text of a write, which the server applies only once for the same `key`, and returns its `data`. */
export const writeOnce = async (route, body, key) => (await post(route, body, parse, {'Idempotency-Key': key})).data;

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

/** Returns the number of rows that a query can return. */
export async function countVisibleRows(dbName, {collectionName}) {
  const [row] = await rest('entities/query', {dbName, collectionName, outputFields: ['count(*)'], consistencyLevel: 'Strong'});
  return row['count(*)'];
}

/** Returns the number of rows, which is exact if the collection is open and otherwise includes deleted rows. */
export async function countRows(dbName, collection) {
  // A query would reopen an idle collection, omit released partitions, and count only one principal's rows.
  if (!isLoaded(collection) || collection.closed || collection.partlyLoaded || hasPolicies(collection)) {
    return {rows: (await rest('collections/get_stats', {dbName, collectionName: collection.collectionName})).rowCount, exact: false};
  }
  return {rows: await countVisibleRows(dbName, collection), exact: true};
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
  return (await post('entities/get', JSON.stringify(request), parser)).data;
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
export const isEnabled = ({properties}, key) => properties?.some(each => each.key === key && /^(t|true|1)$/i.test(each.value));
export const hasPolicies = collection => isEnabled(collection, 'rls.enabled');
export const isText = field => ['VarChar', 'Text', 'Timestamptz', 'Geometry'].includes(field.type);
export const isOptional = field => field.nullable || field.defaultValue !== undefined;
export const isLoaded = collection => collection.load === 'LoadStateLoaded';
export const isDenied = error => Boolean(error?.isDenied);
export const keyField = collection => collection.fields.find(field => field.primaryKey).name;
export const isVector = field => field.type.endsWith('Vector');
