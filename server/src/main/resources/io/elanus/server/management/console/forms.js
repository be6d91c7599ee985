// The forms that create a collection, and that insert, edit and delete a row.

import {Confirmation} from './actions.js';
import * as api from './api.js';
import {ENGLISH_MODEL, MULTILINGUAL_MODEL, ModelOffer, embeddingFunction, localModelOf, useModel} from './models.js';
import {Field, Loaded, html, link, rowColumns, useLoad, useState} from './ui.js';
import {parseExactly, unwrapArray} from './values.js';

const MAX_INPUT_LINES = 12, SUMMARY_FIELDS = 4;
const MAX_TEXT_BYTES = 65_535, MAX_KEY_BYTES = 512;
const TEXT = {dataType: 'VarChar', elementTypeParams: {max_length: MAX_TEXT_BYTES}};
const SEARCHABLE_TEXT = 'Text with keyword search';

const KEY_TYPES = {
  Integer: {dataType: 'Int64'},
  String: {dataType: 'VarChar', elementTypeParams: {max_length: MAX_KEY_BYTES}},
  Generated: {dataType: 'Int64'},
};

const FIELD_TYPES = {
  Text: {...TEXT, nullable: true},
  [SEARCHABLE_TEXT]: {...TEXT, elementTypeParams: {...TEXT.elementTypeParams, enable_analyzer: true, analyzer_params: {type: 'multilingual'}}},
  Integer: {dataType: 'Int64', nullable: true},
  Number: {dataType: 'Double', nullable: true},
  Boolean: {dataType: 'Bool', nullable: true},
  JSON: {dataType: 'JSON', nullable: true},
};

// Where the vectors come from, with the model that computes them.
const SOURCES = {'English text': ENGLISH_MODEL, 'Text in other languages': MULTILINGUAL_MODEL, 'My own vectors': undefined};

const Options = ({of, ...attributes}) => html`<select ...${attributes}>${of.map(option => html`<option>${option}</option>`)}</select>`;

export function CreateCollection({db, session, onClose}) {
  const [fieldCount, setFieldCount] = useState(0);
  const [source, setSource] = useState(Object.keys(SOURCES)[0]);
  const modelName = SOURCES[source], model = useModel({modelName});
  const run = async ({collectionName, textField, dim, metricType = 'COSINE', keyType, ...inputs}) => {
    const request = {dbName: db, collectionName};
    // The server would report success if the existing collection had the same schema.
    if ((await api.rest('collections/has', request)).has) throw new Error(`The collection ${collectionName} already exists.`);
    if (modelName) {
      dim = (await api.rest('models/describe', {modelName})).dimension;
      if (dim === 0) throw new Error('The model must be installed first.');
    }
    const added = Array.from({length: fieldCount}, (_, i) => [inputs[`field${i}`], inputs[`type${i}`]]).filter(([name]) => name !== '');
    const searched = added.filter(([, type]) => type === SEARCHABLE_TEXT).map(([name]) => [name, `${name}_keywords`]);
    const fields = [
      {fieldName: 'id', isPrimary: true, ...KEY_TYPES[keyType]},
      ...(modelName ? [{fieldName: textField, ...TEXT}] : []),
      {fieldName: 'vector', dataType: 'FloatVector', elementTypeParams: {dim}},
      ...added.map(([fieldName, type]) => ({fieldName, ...FIELD_TYPES[type]})),
      ...searched.map(([, fieldName]) => ({fieldName, dataType: 'SparseFloatVector'})),
    ];
    const functions = searched.map(([input, name]) => ({name, type: 'BM25', inputFieldNames: [input], outputFieldNames: [name]}));
    if (modelName) functions.push(embeddingFunction(textField, 'vector', modelName));
    const indexParams = [['vector', metricType], ...searched.map(([, name]) => [name, 'BM25'])]
      .map(([fieldName, metric]) => ({fieldName, indexType: 'AUTOINDEX', metricType: metric}));
    // The rows of a file then bring their own keys, by which a second attempt recognizes them.
    const autoId = keyType === 'Generated', properties = autoId ? {allow_insert_auto_id: 'true'} : {};
    await api.rest('collections/create', {...request, indexParams, properties, schema: {fields, functions, autoID: autoId, enableDynamicField: true}});
    location.assign(link('collection', {db, name: collectionName}));
  };
  return html`
    <${Confirmation} verb="Create" title="Create a collection in ${db}" isMissing=${model.isMissing} run=${run} onClose=${onClose}>
      <${Field} label="Name"><input name="collectionName" required autocomplete="off" /><//>
      <div class="toolbar">
        <${Field} label="Rows have">
          <${Options} name="source" of=${Object.keys(SOURCES)} onChange=${event => setSource(event.target.value)} />
        <//>
        <${Field} label="Primary key">
          <${Options} key=${Boolean(modelName)} name="keyType" of=${modelName ? ['Generated', 'Integer', 'String'] : Object.keys(KEY_TYPES)} />
        <//>
      </div>
      ${modelName ? html`<${Field} key="text" label="Name of the text field"><input name="textField" defaultValue="text" required autocomplete="off" /><//>` : html`
        <div class="toolbar">
          <${Field} label="Dimension"><input name="dim" type="number" min="2" max="32768" required /><//>
          <${Field} label="Metric"><${Options} name="metricType" of=${['COSINE', 'L2', 'IP']} /><//>
        </div>`}
      <${ModelOffer} model=${model} session=${session}>The collection needs a model that embeds its text.<//>
      ${Array.from({length: fieldCount}, (_, i) => html`
        <div class="toolbar">
          <${Field} label="Field ${i + 1}" wide><input name="field${i}" autocomplete="off" /><//>
          <${Field} label="Type"><${Options} name="type${i}" of=${Object.keys(FIELD_TYPES)} /><//>
        </div>`)}
      <p><button type="button" onClick=${() => setFieldCount(fieldCount + 1)}>Add a field</button></p>
      <small>
        ${modelName
          ? `The server embeds the text with ${modelName}, which reads only the start of a long text. Each row has an id and a text`
          : 'The dimension is that of your embedding model. Each row has an id and a vector'}, and may have keys beyond its fields.
      </small>
    <//>`;
}

/** Returns the content of a field's input. Text is edited as it is, and everything else as JSON. */
function textOf(field, value) {
  if (value === null || value === undefined) return '';
  if (api.isText(field) || (['JSON', 'Int64'].includes(field.type) && typeof value === 'string')) return value;
  return JSON.stringify(field.type === 'Array' ? unwrapArray(value) : value);
}

function parseInput(label, text) {
  try {
    return parseExactly(text);
  } catch (error) {
    throw error instanceof SyntaxError ? new Error(`${label} must be JSON: ${error.message}`) : error;
  }
}

function valueOf(field, text) {
  if (api.isText(field)) return text === '' && field.nullable ? null : text;
  if (text.trim() === '') return null;
  const value = parseInput(field.name, text);
  // The REST API parses a string in a JSON field, so the text is stored exactly as it was typed.
  return field.type === 'JSON' ? text : value;
}

/** Returns the entries of the JSON object `text` that differ from those of `before`. */
function changedDynamicKeys(fields, before, text) {
  const after = parseInput('The dynamic keys', text.trim() || '{}');
  if (!/^\s*({|$)/.test(text)) throw new Error('The dynamic keys must be a JSON object, such as {"color": "red"}.');
  const clash = fields.find(field => Object.hasOwn(after, field.name));
  if (clash) throw new Error(`${clash.name} is a field, and cannot be a dynamic key.`);
  const removed = Object.keys(before).find(name => !Object.hasOwn(after, name));
  if (removed !== undefined) throw new Error(`An update cannot remove the key ${JSON.stringify(removed)}. Set it to null instead.`);
  return Object.entries(after).filter(([name, value]) => !Object.hasOwn(before, name) || JSON.stringify(value) !== JSON.stringify(before[name]));
}

/** Returns the number of rows with a primary key. */
const countKey = async (db, collection, key) => (await api.queryKeys(db, collection, [key], {outputFields: ['count(*)']}))[0]['count(*)'];

async function requireOneRow(db, collection, key) {
  const count = await countKey(db, collection, key);
  if (count === 0) throw new Error('The row no longer exists.');
  if (count > 1) throw new Error(`${count} rows have this primary key, so an edit cannot choose one. Delete them, and insert the row again.`);
}

async function insert(db, collection, row) {
  const key = row[api.keyField(collection)], text = key?.rawJSON ?? key;
  // By default, the server would store both rows.
  if (key !== undefined && await countKey(db, collection, text) > 0) {
    throw new Error(`A row with the primary key ${text} already exists. Edit it instead.`);
  }
  const {insertCount} = await api.rest('entities/insert', {dbName: db, collectionName: collection.collectionName, data: [row]});
  if (insertCount === 0) throw new Error('The row was skipped, because its primary key exists.');
}

/**
 * Sends only `changes`, so that all other values stay exactly as they are stored, even if another client has changed them.
 * Unlike an upsert, an update keeps a generated key, and cannot bring back a deleted row.
 */
async function update(db, collection, key, changes) {
  const {updateCount} =
    await api.rest('entities/update', {dbName: db, collectionName: collection.collectionName, ...api.keyFilter(collection, [key]), data: changes});
  if (updateCount > 0) return;
  await requireOneRow(db, collection, key);
  throw new Error("The row was not changed, because the collection's version rule or row policies do not allow it.");
}

/** Returns the height of a text area that shows `text`, if it is not too long. */
const linesOf = (text, min) => Math.min(MAX_INPUT_LINES, Math.max(min, text.split('\n', MAX_INPUT_LINES).length));

function Input({field, value, isRequired, isLong, onInput}) {
  const dimension = api.isVector(field) && api.dimensionOf(field);
  const label = html`${field.name} <span class="type">${field.type}${dimension ? ` (${dimension})` : ''}</span>`;
  const placeholder = dimension ? '[0.1, 0.2, …]' : {Bool: 'true or false', Array: '[…]', SparseFloatVector: '{"3": 0.5}'}[field.type];
  return html`
    <${Field} label=${label}>
      <textarea name=${field.name} rows=${linesOf(value, isLong || value.length > 50 ? 3 : 1)} spellcheck=${false} value=${value} placeholder=${placeholder}
                required=${isRequired} onInput=${event => onInput(event.target.value)} />
    <//>`;
}

/** Inserts a row, or edits the one with the primary key `rowKey`. */
export function RowForm({db, collection, rowKey, session, onClose}) {
  const model = useModel(localModelOf(collection).request);
  const isNew = rowKey === undefined;
  const all = [...collection.fields, ...collection.structFields];
  const editable = all.filter(field => !field.isFunctionOutput && !(field.primaryKey && (field.autoId || !isNew)));
  const stored = useLoad(async () => {
    const outputFields = [...editable.map(field => field.name), ...(collection.enableDynamicField ? ['$meta'] : [])];
    if (!isNew) await requireOneRow(db, collection, rowKey);
    const [row] = isNew ? [{}] : await api.getRows(db, collection, [rowKey], outputFields, parseExactly);
    if (!row) throw new Error('The row no longer exists.');
    // A text area would drop carriage returns.
    const fields = editable.map(field => (api.isText(field) && row[field.name]?.includes?.('\r') ? {...field, type: 'JSON string'} : field));
    return {row, fields, dynamic: Object.fromEntries(Object.entries(row).filter(([name]) => !all.some(field => field.name === name)))};
  }, []);
  const [edits, setEdits] = useState(new Map());
  const [dynamicText, setDynamicText] = useState();
  const run = async () => {
    if (!stored.data) throw stored.error ?? new Error('The row has not been read yet.');
    const changes = Object.fromEntries([
      ...stored.data.fields.filter(({name}) => edits.has(name) && !(isNew && edits.get(name) === ''))
        .map(field => [field.name, valueOf(field, edits.get(field.name))]),
      ...(dynamicText === undefined ? [] : changedDynamicKeys(all, stored.data.dynamic, dynamicText)),
    ]);
    if (isNew) await insert(db, collection, changes);
    else if (Object.keys(changes).length > 0) await update(db, collection, rowKey, changes);
  };
  const dynamicOf = keys => dynamicText ?? (Object.keys(keys).length > 0 ? JSON.stringify(keys, null, 2) : '');
  const inputs = ({row, fields, dynamic}) => html`
    ${fields.map(field => html`
      <${Input} field=${field} value=${edits.get(field.name) ?? textOf(field, Object.hasOwn(row, field.name) ? row[field.name] : null)}
                isRequired=${isNew && !api.isOptional(field)} isLong=${api.embeddedFields(collection).includes(field.name)}
                onInput=${text => setEdits(previous => new Map(previous).set(field.name, text))} />`)}
    ${collection.enableDynamicField && html`
      <${Field} label="Dynamic keys">
        <textarea name="$meta" rows=${linesOf(dynamicOf(dynamic), 3)} spellcheck=${false} placeholder=${'{"color": "red"}'}
                  value=${dynamicOf(dynamic)} onInput=${event => setDynamicText(event.target.value)} />
      <//>`}`;
  return html`
    <${Confirmation} verb=${isNew ? 'Insert' : 'Save'} title=${isNew ? 'Insert a row' : `Edit row ${rowKey}`} run=${run} onClose=${onClose}>
      <${ModelOffer} model=${model} session=${session}>A new text cannot be stored until the model that embeds it is installed.<//>
      <${Loaded} state=${stored}>${inputs}<//>
    <//>`;
}

/** Deletes the rows with the primary key `rowKey`, of which the user has chosen `row`. */
export function DeleteRow({db, collection, row, rowKey, onClose}) {
  const [confirmedCount, setConfirmedCount] = useState(1);
  const run = async () => {
    const count = await countKey(db, collection, rowKey);
    if (count === 0) throw new Error('The row no longer exists.');
    if (count > confirmedCount) {
      setConfirmedCount(count);
      throw new Error(`${count} rows have this primary key. Nothing was deleted; click Delete again to delete all of them.`);
    }
    const {deleteCount} =
      await api.rest('entities/delete', {dbName: db, collectionName: collection.collectionName, ...api.keyFilter(collection, [rowKey])});
    if (deleteCount === 0) throw new Error("Nothing was deleted, because the row no longer exists or the collection's row policies do not allow it.");
  };
  return html`
    <${Confirmation} verb="Delete" name="row ${rowKey}" isDestructive run=${run} onClose=${onClose}>
      <p>The row is deleted from ${db}.${collection.collectionName} for all clients.</p>
      <dl class="fields">
        ${rowColumns(collection, [row]).slice(0, SUMMARY_FIELDS).map(([name, value]) => html`<div><dt>${name}</dt><dd>${value(row)}</dd></div>`)}
      </dl>
    <//>`;
}
