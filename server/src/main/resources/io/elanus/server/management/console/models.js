// The embedding models that run in the server, and the offer to download one. The server owns the download, so every tab shows the same.

import * as api from './api.js';
import {Alert, Progress, html, useEffect, useState} from './ui.js';

export const ENGLISH_MODEL = 'Xenova/all-MiniLM-L6-v2';
export const MULTILINGUAL_MODEL = 'sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2';

// Listed here, because the server must not contact the hub before the user has agreed.
const DOWNLOAD_MB = new Map([[ENGLISH_MODEL, 87], [MULTILINGUAL_MODEL, 122]]);

const POLL_MS = {Downloading: 500, NotInstalled: 2000, Failed: 2000, Unavailable: 10_000};

export const embeddingFunction = (input, output, modelName) => ({
  name: output, type: 'TextEmbedding', inputFieldNames: [input], outputFieldNames: [output], params: {provider: 'onnx', model_name: modelName},
});

/** Returns the first local model of a collection as {request, output}: the members that name it, and the field that it computes. */
export function localModelOf({functions}) {
  for (const {params, outputFieldNames: [output]} of functions) {
    const param = name => params?.find(each => each.key.toLowerCase() === name)?.value;
    if (param('provider')?.toLowerCase() === 'onnx') {
      return {request: {modelName: param('model_name'), modelDigest: param('model_digest'), modelRevision: param('model_revision')}, output};
    }
  }
  return {};
}

/**
 * Polls the model that `request` names, if any, until it is ready. Returns the response of `models/describe`, whose `state` is also
 * "Unavailable" if that fails, with `isPending` before the first response, `isMissing`, and the functions `install` and `cancel`.
 */
export function useModel(request) {
  const name = request?.modelName;
  const [described, setDescribed] = useState({});
  const [action, setAction] = useState({});
  useEffect(() => {
    let isCurrent = true, timer;
    const poll = async () => {
      // A server that cannot be reached says nothing about its model.
      const next = await api.rest('models/describe', request).catch(error => error.code && {state: 'Unavailable', failReason: error.message});
      if (!isCurrent) return;
      if (next) setDescribed({...next, name, action});
      if (next?.state !== 'Ready') timer = setTimeout(poll, POLL_MS[next?.state ?? 'Failed']);
    };
    if (name !== undefined) poll();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [name, action]);
  const send = route => () => {
    setAction({name, isRunning: true});
    api.rest(route, request).then(() => setAction({}), error => setAction({name, error}));
  };
  const status = described.name === name ? described : {};
  return {
    ...status, name, error: action.name === name ? action.error : undefined, isBusy: action.isRunning || described.action !== action,
    isPending: name !== undefined && !status.state, isMissing: Boolean(status.state) && status.state !== 'Ready',
    install: send('models/install'), cancel: send('models/cancel_install'),
  };
}

function Download({model: {name, downloadedBytes, totalBytes, isBusy, cancel}, session}) {
  // The server knows only the sizes of the files that it has begun.
  const doneMb = Math.round(downloadedBytes / 2 ** 20), totalMb = Math.max(Math.round(totalBytes / 2 ** 20), DOWNLOAD_MB.get(name) ?? 0);
  const label = doneMb > 0 && doneMb >= totalMb ? 'Checking the model…' : `${doneMb} of ${totalMb} MB`;
  return html`
    <div class="transfer">
      <${Progress} value=${doneMb} max=${totalMb} label=${label} />
      ${session.admin && html`<button type="button" disabled=${isBusy} onClick=${cancel}>Cancel the download</button>`}
    </div>`;
}

/** Shows what the user can do about a missing `model`, which is the result of useModel. `children` state the consequence. */
export function ModelOffer({model, session, children}) {
  if (!model.isMissing) return null;
  const {name, state, failReason, error, isBusy, install} = model;
  const size = DOWNLOAD_MB.has(name) ? ` (${DOWNLOAD_MB.get(name)} MB)` : '';
  const remedy = () => {
    if (state === 'Downloading') return html`<p>The server is downloading the model ${name}.</p><${Download} model=${model} session=${session} />`;
    if (state === 'Unavailable') {
      return html`
        <p>
          The server cannot run the model ${name}.
          ${failReason.includes('models extra') && html` It lacks the models extra: install <code>elanus[models]</code>, and restart the server.`}
        </p>
        <small>${failReason}</small>`;
    }
    if (!session.admin) {
      return html`
        <p>
          The server lacks the model ${name}${size}. Downloading it requires root or the admin role, which ${session.user} does not have.
          An administrator can do it here, or with <code>elanus models install ${name}</code>.
        </p>`;
    }
    const isCanceled = failReason === 'the download was canceled';
    return html`
      <p>The server lacks the model ${name}, and can download it once for all users. ${isCanceled && 'The last download was canceled.'}</p>
      <${Alert} error=${error ?? (failReason && !isCanceled ? new Error(`The download failed: ${failReason.replace(/^service unavailable: /, '')}`) : null)} />
      <div><button type="button" disabled=${isBusy} onClick=${install}>Download the model${size}</button></div>`;
  };
  return html`<section class="notice" aria-label="Model"><strong>${children}</strong>${remedy()}</section>`;
}
