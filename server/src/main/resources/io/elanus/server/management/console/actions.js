// The actions on a collection. Each is one REST request, which the server authorizes like that of any other client.

import * as api from './api.js';
import {Alert, Empty, Field, html, link, useEffect, useLayoutEffect, useRef, useState} from './ui.js';

/** A modal form, which Escape closes unless it `isLocked`. Its only child is a function of the function that closes it. */
export function Dialog({title, isWide, isLocked, onSubmit, onClose, children}) {
  const dialog = useRef();
  useLayoutEffect(() => dialog.current.showModal(), []);
  // The close event comes later, and could dismiss the next dialog.
  const close = () => {
    dialog.current?.close();
    onClose();
  };
  return html`
    <dialog ref=${dialog} class=${isWide ? 'wide' : ''} aria-labelledby="question" onClose=${event => event.target.isConnected && onClose()}
            onCancel=${event => isLocked && event.target === dialog.current && event.preventDefault()}>
      <form onSubmit=${event => onSubmit(event, close)}>
        <h2 id="question">${title}</h2>
        ${children(close)}
      </form>
    </dialog>`;
}

/**
 * A dialog that calls `run` with the values of its inputs when it is confirmed, and stays open to show a failure. If something that
 * `run` needs `isMissing`, the failure is removed once it no longer is.
 */
export function Confirmation({verb, name, title = `${verb} ${name}?`, dismissal = 'Cancel', isDestructive, isMissing, run, onClose, children}) {
  const [{isRunning, error}, setState] = useState({});
  useEffect(() => {
    if (!isMissing) setState(state => ({isRunning: state.isRunning}));
  }, [isMissing]);
  const submit = async (event, close) => {
    event.preventDefault();
    setState({isRunning: true});
    try {
      await run(Object.fromEntries(new FormData(event.target)));
      close();
      api.refresh();
    } catch (failure) {
      setState({error: failure});
    }
  };
  return html`
    <${Dialog} title=${title} isLocked=${isRunning} onSubmit=${submit} onClose=${onClose}>${close => html`
      ${children}
      <${Alert} error=${error} />
      <div class="buttons">
        <button type="button" disabled=${isRunning} onClick=${close}>${dismissal}</button>
        <button class=${isDestructive ? 'primary danger' : 'primary'} disabled=${isRunning}>${verb}</button>
      </div>`}
    <//>`;
}

// The consequence of each action, and the message after it.
const ACTIONS = {
  Load: ['Its indexes and rows take memory, and clients can search and query it.', 'Load requested.'],
  Release: ['Its memory is freed. The searches and queries of all clients fail until it is loaded again.', 'Released.'],
  Flush: ['Its growing segments are written to storage, and then indexed.', 'Flushed.'],
  Compact: ['Small segments are merged and deleted rows are removed, in the background.', 'Compaction requested.'],
  Drop: ['All clients lose access to its rows. An administrator can undo this only while the server retains it, by default for up to an hour.'],
};

/** A button for each of `verbs`, which are keys of ACTIONS. */
export function Actions({db, collection: {collectionName}, verbs}) {
  const [verb, setVerb] = useState();
  const [outcome, setOutcome] = useState();
  const isDrop = verb === 'Drop';
  const run = async ({typed}) => {
    if (isDrop && typed !== collectionName) throw new Error('The name does not match.');
    setOutcome(null);
    await api.rest(`collections/${verb.toLowerCase()}`, {dbName: db, collectionName});
    if (isDrop) location.assign(link('collections', {db}));
    else setOutcome(ACTIONS[verb][1]);
  };
  return html`
    <div class="buttons">
      <span class="muted" role="status">${outcome}</span>
      ${verbs.map(each => html`<button class=${each === 'Drop' ? 'danger' : ''} onClick=${() => setVerb(each)}>${each}</button>`)}
    </div>
    ${verb && html`
      <${Confirmation} verb=${verb} name="${db}.${collectionName}" isDestructive=${isDrop} run=${run} onClose=${() => setVerb(null)}>
        <p>${ACTIONS[verb][0]}</p>
        ${isDrop && html`<${Field} label="Type the name “${collectionName}” to confirm"><input name="typed" autocomplete="off" required /><//>`}
      <//>`}`;
}

export const NotLoaded = ({db, collection}) => html`
  <div class="card">
    <${Empty}>
      <p>Rows can be read once the collection is loaded.</p>
      ${collection.load === 'LoadStateLoading' ? 'It is being loaded.' : html`<${Actions} db=${db} collection=${collection} verbs=${['Load']} />`}
    <//>
  </div>`;
