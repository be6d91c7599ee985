// Decides where each column of a file goes in a collection, and with which type.

import * as api from './api.js';
import {profileColumns, typeOf} from './column-types.js';
import {readTable} from './files.js';
import {excerpt} from './text.js';
import {isJoined} from './ui.js';
import {parseExactly} from './values.js';

/** The types that a dynamic key can be given. */
export const DYNAMIC_TYPES = ['VarChar', 'Int64', 'Double', 'Bool', 'Array', 'JSON'];

const KEYS_PER_QUERY = 50;

/** Returns the fields that a row may have. */
export function inputFields(collection) {
  const acceptsKeys = api.isEnabled(collection, 'allow_insert_auto_id');
  const acceptsOutputs = api.isEnabled(collection, 'collection.function.allowInsertNonBM25FunctionOutputs');
  return [...collection.fields, ...collection.structFields]
    .filter(field => (acceptsKeys || !field.autoId) && (acceptsOutputs || !field.isFunctionOutput));
}

export const isRequired = field => !api.isOptional(field) && !field.autoId && !field.isFunctionOutput;

/** Returns whether `elanus import` computes the field from the other columns of a row, so that a file need not have it. */
export const isDerivedText = field => isJoined(field) || field.description?.startsWith("the row's columns as text");

/** Returns the name of the field that `elanus import` makes of a column, in lower case and without leading underscores. */
const looseName = column => column.trim().normalize('NFKD').replace(/(?<=[A-Za-z])\p{M}+/gu, '').normalize('NFC')
  .replace(/\W/gu, character => (/[\p{L}\p{Nd}]/u.test(character) ? `u${character.codePointAt(0).toString(16).padStart(4, '0')}` : '_'))
  .replace(/^_+/, '').toLowerCase();

/** Returns a Map from columns to the fields of their names. `Title` fills `title` unless another column does, but `ID` no generated `id`. */
function fieldsByColumn(columns, collection) {
  const fields = inputFields(collection), matches = new Map();
  for (const field of fields.filter(each => columns.includes(each.name))) matches.set(field.name, field);
  for (const field of fields.filter(each => !columns.includes(each.name) && !each.autoId && !each.isFunctionOutput)) {
    const column = columns.find(name => !matches.has(name) && looseName(name) === looseName(field.name));
    if (column !== undefined) matches.set(column, field);
  }
  return matches;
}

/**
 * Returns the `types` that the collection has under the dynamic keys of a table, as a Map, each from one row. Has an `error` if the
 * server refuses to tell, because adding rows needs neither a loaded collection nor the privilege to read it.
 */
async function storedTypes(dbName, collection, {columns}) {
  const types = new Map(), matches = fieldsByColumn(columns, collection), key = api.keyField(collection);
  let unknown = collection.enableDynamicField ? columns.filter(name => !matches.has(name)) : [];
  try {
    while (unknown.length > 0) {
      const asked = unknown.slice(0, KEYS_PER_QUERY), filter = asked.map(name => `exists $meta[${JSON.stringify(name)}]`).join(' or ');
      const request = {dbName, collectionName: collection.collectionName, filter, outputFields: [key], limit: 1, consistencyLevel: 'Strong'};
      const keys = (await api.rest('entities/query', request)).map(each => each[key]);
      const [row = {}] = await api.getRows(dbName, collection, keys, ['$meta'], parseExactly);
      const found = Object.entries(row).filter(([name, value]) => value !== null && unknown.includes(name));
      found.forEach(([name, value]) => types.set(name, typeOf(value)));
      unknown = unknown.filter(name => !(found.length > 0 ? types.has(name) : asked.includes(name)));
    }
  } catch (error) {
    if (!error.code) throw error;
    return {types, error};
  }
  return {types};
}

/** Returns the table of a file with the `profiles` of its columns, and the types that the collection has `stored` for them. */
export async function examine(db, collection, file, options) {
  const table = await readTable(file, options);
  return {...table, profiles: profileColumns(table, options.mark), stored: await storedTypes(db, collection, table)};
}

/** Filters compare integers with fractions, so a stored number of either kind admits the other. */
export const isSameKind = (...types) => types[0] === types[1] || types.every(type => ['Int64', 'Double'].includes(type));

function dynamicType(profile, stored, isCsv) {
  // A JSON file says that its values differ in type.
  if (!stored || (!isCsv && profile.type === 'JSON')) return profile.type;
  if (isSameKind(stored, 'Int64')) return profile.isWhole ? 'Int64' : 'Double';
  return stored === 'Array' && profile.type === 'JSON' ? 'JSON' : stored;
}

/**
 * Matches the columns of a table with the fields of a collection. `choices` maps a column to what the user has chosen: the required
 * field that it `fills`, the `type` of its dynamic key, and whether it `converts` values that its type cannot hold exactly.
 *
 * Returns the required fields that are `missing` by name, the `others` of the columns, a `problem` of the whole table, and the
 * `columns`, each with its `name`, `profile`, `type` and `converts`, and either its `field` or the `storedType` of its key.
 */
export function planColumns({isCsv, profiles, stored}, collection, choices) {
  const matches = fieldsByColumn([...profiles.keys()], collection);
  const missing = inputFields(collection).filter(field => isRequired(field) && !isDerivedText(field) && ![...matches.values()].includes(field));
  const columns = [...profiles].map(([name, profile]) => {
    const {fills, type, converts} = choices.get(name) ?? {}, field = matches.get(name) ?? missing.find(each => each.name === fills);
    const storedType = field ? undefined : stored.types.get(name);
    return {name, profile, field, storedType, converts, type: field?.type ?? type ?? dynamicType(profile, storedType, isCsv)};
  });
  const dynamic = columns.filter(column => !column.field).map(column => column.name);
  const generated = dynamic.find(name => name === '$meta' || collection.fields.some(field => field.name === name));
  const unmatched = missing.filter(field => !columns.some(column => column.field === field)).map(field => field.name);
  let problem;
  if (unmatched.length > 0) problem = `The file has no column ${unmatched.map(excerpt).join(' or ')}, which every row needs.`;
  else if (generated) problem = `The server computes ${excerpt(generated)}. Remove or rename that column.`;
  else if (dynamic.length > 0 && !collection.enableDynamicField) problem = `The collection has no field ${dynamic.map(excerpt).join(' or ')}.`;
  return {columns, missing, others: [...profiles.keys()].filter(name => !matches.has(name)), problem};
}
