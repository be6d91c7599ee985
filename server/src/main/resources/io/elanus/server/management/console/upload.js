// Sends the rows of a file in batches, and knows what has become of each.

import * as api from './api.js';
import {MAX_REQUEST_BYTES} from './rows.js';

// A model must embed a batch of long texts within the timeout of a request.
const BATCH_ROWS = 500, EMBEDDED_BATCH_ROWS = 25;
const RETRY_DELAYS_MS = [500, 2000];
const MAX_REJECTIONS_IN_A_ROW = 10;

// By default, the server remembers an idempotency key for 10 minutes.
const RESEND_WINDOW_MS = 9 * 60_000;

// The codes with which the server refuses a request before it writes, and those of them that a single row can cause.
const INVALID_ROW = [1100, 1101, 1102, 1801, 1804], REFUSED = [...INVALID_ROW, 3, 8, 9, 100, 800, 1401, 2400];

const isRefusal = error => api.isDenied(error) || error.message.includes('not primary')
  || (REFUSED.includes(error.code) && !error.message.includes('rows were written'));

/**
 * The `state` of each of `rows` is one of these:
 *
 * - invalid: it has a `problem`, and is never sent
 * - pending: it has not been sent, or the server has refused its batch
 * - rejected: the server has refused it alone, with a `problem`; the next run tries again
 * - existing: the collection had its primary key, so it was not sent
 * - unknown: its batch may have been written, and is only ever resent with the same idempotency key
 * - stored: the server has acknowledged it, or has its primary key after a lost response
 */
export class Upload {
  #db;
  #collection;
  #onChange;
  #inDoubt;
  #isStopped;
  #rejections;

  /** `rows` is the result of toRows. */
  constructor(db, collection, rows, onChange) {
    [this.#db, this.#collection, this.#onChange] = [db, collection, onChange];
    this.rows = rows.map(row => ({...row, state: row.problem ? 'invalid' : 'pending'}));
    this.hasKeys = rows.some(row => row.key !== undefined);
  }

  /** Sends the rows that are not stored. Rejects at the first failure that is not that of a single row. */
  async run() {
    [this.#isStopped, this.#rejections] = [false, 0];
    this.#mark(this.rows.filter(row => row.state === 'rejected'), 'pending');
    // Two tabs that add the same file must not both find a key absent.
    const exclusively = task => navigator.locks?.request(`upload ${this.#collection.collectionID}`, task) ?? task();
    if (this.#inDoubt) await exclusively(() => this.#resolveDoubt());
    for (const batch of this.#batches()) {
      if (this.#isStopped) return;
      await exclusively(async () => this.#insert(await this.#without(batch, 'existing')));
      await this.#requireUniqueKeys(batch.filter(row => row.state === 'stored'));
    }
  }

  /** Ends the run after the current request, whose outcome would otherwise be unknown. */
  stop() {
    this.#isStopped = true;
  }

  *#batches() {
    const limit = api.embeddedFields(this.#collection).length > 0 ? EMBEDDED_BATCH_ROWS : BATCH_ROWS;
    let batch = [], size = 0;
    for (const row of this.rows.filter(each => each.state === 'pending')) {
      if (batch.length === limit || size + row.size > MAX_REQUEST_BYTES) {
        yield batch;
        [batch, size] = [[], 0];
      }
      batch.push(row);
      size += row.size;
    }
    if (batch.length > 0) yield batch;
  }

  #mark(rows, state, problem) {
    rows.forEach(row => Object.assign(row, {state, problem}));
    this.#onChange();
  }

  /** Gives `state` to the rows whose primary keys the collection has, and returns the others. */
  async #without(rows, state) {
    if (!this.hasKeys) return rows;
    const name = api.keyField(this.#collection);
    const found = await api.queryKeys(this.#db, this.#collection, rows.map(row => row.key), {outputFields: [name], limit: 16_384});
    const keys = new Set(found.map(row => String(row[name])));
    this.#mark(rows.filter(row => keys.has(row.key)), state);
    return rows.filter(row => !keys.has(row.key));
  }

  /** A collection without a conflict policy accepts a key that another client has inserted since it was found absent. */
  async #requireUniqueKeys(rows) {
    if (!this.hasKeys || rows.length === 0) return;
    const [counted] = await api.queryKeys(this.#db, this.#collection, rows.map(row => row.key), {outputFields: ['count(*)']});
    const duplicates = counted['count(*)'] - rows.length;
    if (duplicates <= 0) return;
    throw new Error(`Another client has inserted the same primary keys, so the rows of lines ${rows[0].line}–${rows.at(-1).lastLine} now have `
      + `${duplicates} duplicate${duplicates === 1 ? '' : 's'}. Delete these rows, and add the file again when that client has finished.`);
  }

  /** Halves a batch that the server finds invalid, until it has found the rows at fault. */
  async #insert(rows) {
    if (rows.length === 0 || this.#isStopped) return;
    try {
      await this.#send({rows, id: crypto.getRandomValues(new Uint32Array(4)).join('-'), sentAt: Date.now()});
      this.#rejections = 0;
    } catch (error) {
      if (this.#inDoubt || !INVALID_ROW.includes(error.code) || error.message.includes('not primary')) throw error;
      if (rows.length > 1) {
        await this.#insert(rows.slice(0, rows.length >> 1));
        await this.#insert(rows.slice(rows.length >> 1));
        return;
      }
      this.#mark(rows, 'rejected', error.message);
      if (++this.#rejections === MAX_REJECTIONS_IN_A_ROW) throw new Error(`The server rejected ${this.#rejections} rows in a row: ${error.message}`);
    }
  }

  async #send(batch) {
    const target = JSON.stringify({dbName: this.#db, collectionName: this.#collection.collectionName});
    const body = `${target.slice(0, -1)},"data":[${batch.rows.map(row => row.json)}]}`;
    for (let attempt = 0; ; attempt++) {
      try {
        const {insertCount, insertIds} = await api.writeOnce('entities/insert', body, batch.id);
        // The collection's conflict policy skips a key that another client has just inserted.
        const written = new Set(insertIds.map(String)), isWritten = row => insertCount === batch.rows.length || written.has(row.key);
        this.#inDoubt = null;
        this.#mark(batch.rows.filter(row => !isWritten(row)), 'existing');
        this.#mark(batch.rows.filter(isWritten), 'stored');
        return;
      } catch (error) {
        // The refusal of a retry says nothing about the first attempt.
        if (!isRefusal(error)) this.#inDoubt = batch;
        if (isRefusal(error) || this.#isStopped || attempt === RETRY_DELAYS_MS.length) {
          if (this.#inDoubt) this.#mark(batch.rows.filter(row => row.state !== 'stored'), 'unknown');
          throw error;
        }
        await new Promise(resolve => setTimeout(resolve, RETRY_DELAYS_MS[attempt]));
      }
    }
  }

  async #resolveDoubt() {
    const batch = this.#inDoubt, absent = await this.#without(batch.rows, 'stored');
    if (absent.length > 0 && Date.now() - batch.sentAt < RESEND_WINDOW_MS) return this.#send(batch);
    // Rows without keys stay unknown, because the server would no longer recognize their batch.
    if (this.hasKeys) this.#mark(absent, 'pending');
    this.#inDoubt = null;
  }
}
