// The choice of the principal for whom the console reads and writes the rows of a collection with row policies.

import * as api from './api.js';
import {Empty, Field, html, useState} from './ui.js';

function Choice({db, collection, children}) {
  const [claim, setClaim] = useState(api.claimOf(db, collection));
  const [typed, setTyped] = useState(claim.rlsPrincipal ?? '');
  const isUser = api.isEnabled(collection, 'elanus.rls.principalIsUser');
  const choose = skips => {
    const next = skips ? {skipRls: true} : typed ? {rlsPrincipal: typed} : {};
    api.setClaim(db, collection, next);
    setClaim(next);
  };
  const submit = event => {
    event.preventDefault();
    choose(false);
  };
  return html`
    <form class="toolbar" onSubmit=${submit}>
      <${Field} label="Principal">
        <input value=${typed} maxlength="256" disabled=${claim.skipRls} placeholder=${isUser ? 'You' : 'A tenant'} onInput=${event => setTyped(event.target.value)} />
      <//>
      <button disabled=${claim.skipRls}>Use</button>
      <label class="check"><input type="checkbox" checked=${Boolean(claim.skipRls)} onChange=${event => choose(event.target.checked)} /> Skip the policies</label>
    </form>
    ${isUser || Object.keys(claim).length > 0
      ? html`<div key=${JSON.stringify(claim)}>${children}</div>`
      : html`<div class="card"><${Empty}>This collection has row policies. Name a principal to see its rows, or skip the policies.<//></div>`}`;
}

/** Shows `children`, which read or write rows, once their requests can name a principal, and anew whenever it changes. */
export const AsPrincipal = ({db, collection, children}) => (api.hasPolicies(collection)
  ? html`<${Choice} key=${collection.collectionID} db=${db} collection=${collection}>${children}<//>`
  : children);
