// The sample collection: dictionary definitions with embeddings. Its questions are embedded too, so only a typed one needs the model.

import * as api from './api.js';
import {ENGLISH_MODEL, embeddingFunction} from './models.js';
import {decodeBase64} from './values.js';

export const SAMPLE = 'sample_dictionary';
const DESCRIPTION = 'Definitions from WordNet, © Princeton University, embedded by all-MiniLM-L6-v2.';

// Keeps a request below the management port's limit of 1 MB.
const BATCH_ROWS = 400;

const text = (fieldName, params) => ({fieldName, dataType: 'VarChar', elementTypeParams: {max_length: 1000, ...params}});

const DEFINITION = {
  description: DESCRIPTION,
  // The function exists before its model, and the rows bring their vectors, so that installing the model is all that remains.
  properties: {disable_func_runtime_check: 'true', 'collection.function.allowInsertNonBM25FunctionOutputs': 'true'},
  schema: {
    fields: [
      {fieldName: 'id', dataType: 'Int64', isPrimary: true},
      text('name'),
      text('definition', {enable_analyzer: true, analyzer_params: {type: 'english'}}),
      text('category'),
      {fieldName: 'embedding', dataType: 'FloatVector', elementTypeParams: {dim: 384}},
      {fieldName: 'keywords', dataType: 'SparseFloatVector'},
    ],
    functions: [
      {name: 'bm25', type: 'BM25', inputFieldNames: ['definition'], outputFieldNames: ['keywords']},
      embeddingFunction('definition', 'embedding', ENGLISH_MODEL),
    ],
    enableDynamicField: true,
  },
  indexParams: [
    {fieldName: 'embedding', indexType: 'AUTOINDEX', metricType: 'COSINE'},
    {fieldName: 'keywords', indexType: 'AUTOINDEX', metricType: 'BM25'},
  ],
};

const read = () => api.get('/webui/sample.json');
const vectorOf = entry => [...new Int8Array(decodeBase64(entry.vector))];

export const isSample = collection => collection.description === DESCRIPTION;

/** Returns the questions as {text, annsField, vector}. */
export const sampleQuestions = async () =>
  (await read()).questions.map(question => ({text: question.text, annsField: 'embedding', vector: vectorOf(question)}));

/** Creates and fills the sample collection. After a failure, another call completes it. */
export async function loadSample(dbName) {
  const request = {dbName, collectionName: SAMPLE};
  const rows = (await read()).rows.map((row, id) =>
    ({id, name: row.name, definition: row.definition, category: row.category, embedding: vectorOf(row)}));
  await api.rest('collections/create', {...request, ...DEFINITION});
  for (let first = 0; first < rows.length; first += BATCH_ROWS) {
    await api.rest('entities/upsert', {...request, data: rows.slice(first, first + BATCH_ROWS)});
  }
  // The rows are durable and searchable already. A flush only makes their size known, so it may fail.
  await api.rest('collections/flush', request).catch(() => {});
}
