// The input of a filter, with an example that fits the collection.

import * as api from './api.js';
import {Field, html, useLoad} from './ui.js';

const EXAMINED_ROWS = 10, MAX_EXAMPLE_CHARS = 30;
const NUMBERS = ['Int8', 'Int16', 'Int32', 'Int64', 'Float', 'Double'];

// Other names must be written as a path.
const PLAIN_NAME = /^(?!(and|or|not|in|like|exists|iso|interval|true|false)$)[a-z_]\w*$/i;

/** Compares the field or dynamic key with the fewest different values in `rows`, as a category has, with its first one. */
function filterExample(collection, rows) {
  const key = collection.fields.find(field => field.primaryKey);
  const first = Object.fromEntries(rows.toReversed().flatMap(Object.entries).filter(([, value]) => value !== null));
  const typeOf = name => collection.fields.find(field => field.name === name)?.type;
  const literalOf = name => {
    const value = first[name], type = typeOf(name);
    if (NUMBERS.includes(type) || typeof value === 'number') return value === null || value === undefined ? null : `>= ${value}`;
    const isShort = typeof value === 'string' && [undefined, 'VarChar'].includes(type) && /^[^\p{C}]+$/u.test(value) && value.length <= MAX_EXAMPLE_CHARS;
    return isShort || typeof value === 'boolean' ? `== ${JSON.stringify(value)}` : null;
  };
  const variety = name => new Set(rows.map(row => row[name])).size;
  const [name] = Object.keys(first).filter(each => each !== key.name && PLAIN_NAME.test(each) && literalOf(each)).sort((a, b) => variety(a) - variety(b));
  return name ? `${name} ${literalOf(name)}` : `${key.name} ${literalOf(key.name) ?? (key.type === 'Int64' ? '> 0' : 'like "a%"')}`;
}

/** Without the Query privilege, the example uses the primary key. */
export function FilterInput({db, collection, version, ...attributes}) {
  const request = {dbName: db, collectionName: collection.collectionName, outputFields: api.scalarFields(collection), limit: EXAMINED_ROWS};
  const {data = []} = useLoad(() => api.rest('entities/query', {...request, consistencyLevel: 'Strong'}), [version]);
  return html`<${Field} label="Filter" wide><input placeholder="For example: ${filterExample(collection, data)}" ...${attributes} /><//>`;
}
