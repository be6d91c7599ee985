// The entry point: the login, and the frame around the views.

import * as api from './api.js';
import {useErrorBoundary} from './lib/hooks.js';
import {render} from './lib/preact.js';
import {useRoute} from './navigation.js';
import {Alert, Empty, Field, clockTime, html, link, useEffect, useLayoutEffect, useLoad, useMemo, useOutage, useRef, useState} from './ui.js';
import {ApiDocs} from './views/api-docs.js';
import {Broadcasts} from './views/broadcasts.js';
import {Channels} from './views/channels.js';
import {Cluster} from './views/cluster.js';
import {Collection} from './views/collection.js';
import {Collections} from './views/collections.js';
import {Jobs} from './views/jobs.js';
import {Overview, Sampler} from './views/overview.js';
import {Requests} from './views/requests.js';
import {Search} from './views/search.js';
import {Usage} from './views/usage.js';

// Asking for the session also reveals an outage, a changed password and changed roles, whichever view is open.
const SESSION_INTERVAL_MS = 3000;

// `needs` is "monitor" for the state of the whole cluster, "data" for the REST API, and "login" for what any user may read.
const VIEWS = new Map(Object.entries({
  collections: {title: 'Collections', component: Collections, needs: 'data'},
  collection: {title: 'Collection', component: Collection, needs: 'data', parent: 'collections'},
  search: {title: 'Search', component: Search, needs: 'data'},
  jobs: {title: 'Jobs', component: Jobs, needs: 'data'},
  requests: {title: 'Requests', component: Requests, needs: 'data'},
  api: {title: 'REST API', component: ApiDocs, needs: 'data'},
  usage: {title: 'Usage', component: Usage, needs: 'login'},
  overview: {title: 'Overview', component: Overview, needs: 'monitor'},
  cluster: {title: 'Cluster', component: Cluster, needs: 'monitor'},
  broadcasts: {title: 'Broadcasts', component: Broadcasts, needs: 'monitor'},
  channels: {title: 'Channels', component: Channels, needs: 'monitor'},
}));

/** Returns why the user cannot open a view, or null. */
function obstacle(view, session) {
  if (view.needs === 'data') return session.dataUnavailable;
  return session.monitor || view.needs === 'login' ? null : 'This view requires the admin role or the Query privilege on all collections of all databases.';
}

/** A modal dialog, because the hidden view of an ended session may have one open, which would block any other element. */
function Login({unavailable}) {
  const [error, setError] = useState();
  const dialog = useRef();
  const show = () => dialog.current?.showModal();
  useLayoutEffect(show, []);
  const submit = event => {
    event.preventDefault();
    const {user, password} = event.target.elements;
    api.signIn(user.value, password.value).catch(setError);
  };
  return html`
    <dialog ref=${dialog} class="login" aria-label="Sign in" onCancel=${event => event.preventDefault()} onClose=${show}>
      <form class="card" onSubmit=${submit}>
        <h1><img src="/webui/icon.svg" alt="" /> Sign in to Elanus</h1>
        ${api.hasSessionEnded && html`
          <p role="status">Your session has ended, because the password was changed or the user was dropped. Sign in again to continue.</p>`}
        <${Field} label="User"><input name="user" autocomplete="username" required /><//>
        <${Field} label="Password"><input name="password" type="password" autocomplete="current-password" required /><//>
        <${Alert} error=${unavailable ?? error} />
        <button class="primary">Sign in</button>
      </form>
    </dialog>`;
}

/** Contains a failure of one view, so that navigation keeps working. */
function Boundary({children}) {
  const [error] = useErrorBoundary(failure => console.error(failure));
  return error ? html`<${Alert} error=${new Error(`This view failed: ${error.message}`)} />` : children;
}

function Shell({session, isHidden, onSignOut}) {
  const route = useRoute(), outageStartMs = useOutage();
  const name = route.name || (session.monitor && session.dataUnavailable ? 'overview' : 'collections');
  const view = VIEWS.get(name);
  const problem = view ? obstacle(view, session) : 'There is no such page.';
  const main = useRef(), isFirst = useRef(true);
  useEffect(() => {
    document.title = `${view?.title ?? 'Not found'} · Elanus`;
    // A keyboard user continues in the new view.
    if (!isFirst.current) main.current.focus();
    isFirst.current = false;
  }, [name]);
  const links = needs => [...VIEWS].filter(([, each]) => !each.parent && each.needs === needs).map(([key, each]) =>
    html`<a href=${link(key)} aria-current=${key === (view?.parent ?? name) ? 'page' : null}>${each.title}</a>`);
  return html`
    <div class="shell" hidden=${isHidden}>
      <nav aria-label="Views">
        <button class="skip" onClick=${() => main.current.focus()}>Skip to content</button>
        <div class="brand"><img src="/webui/icon.svg" alt="" /> Elanus</div>
        ${links('data')}${links('login')}
        ${session.monitor && html`<span class="group">Operations</span>${links('monitor')}`}
        <footer>
          ${session.user && html`<span>${session.user}</span><button onClick=${onSignOut}>Sign out</button>`}
          <span>${session.version}</span>
        </footer>
      </nav>
      ${session.monitor && name !== 'overview' && html`<${Sampler} />`}
      <main ref=${main} tabindex="-1">
        ${outageStartMs && html`
          <p class="warning outdated outage" role="status">
            The server has not responded since ${clockTime(outageStartMs)}, so this page is out of date. It continues when the server is back.
          </p>`}
        ${session.publicPassword && html`
          <p class="warning" role="note">
            Warning: root has the publicly known default password, so anyone can sign in as an administrator.
            Set common.security.defaultRootPassword, or change the password.
          </p>`}
        <${Boundary} key=${name}>
          ${problem
            ? html`<h1>${view?.title ?? 'Not found'}</h1><${Empty}>${problem}<//>`
            : html`<${view.component} params=${route.params} session=${session} />`}
        <//>
      </main>
    </div>`;
}

/** When a session ends, its view is only hidden, so that the same user can continue with a form or an upload. */
function Session({onSignOut}) {
  const {data, error} = useLoad(api.session, [], SESSION_INTERVAL_MS);
  const signedIn = useRef(), needsLogin = data?.user === null;
  if (data && !needsLogin) signedIn.current = data;
  const session = signedIn.current;
  const shell = useMemo(
    () => session && html`<${Shell} key=${session.user} session=${session} isHidden=${needsLogin} onSignOut=${onSignOut} />`,
    [JSON.stringify(session), needsLogin]);
  if (!data) return error && html`<main class="login"><div class="card"><${Alert} error=${error} />The console keeps trying.</div></main>`;
  return html`${shell}${needsLogin && html`<${Login} unavailable=${error} />`}`;
}

function App() {
  const [signOuts, setSignOuts] = useState(0);
  const signOut = () => {
    api.signOut();
    setSignOuts(signOuts + 1);
  };
  return html`<${Session} key=${signOuts} onSignOut=${signOut} />`;
}

render(html`<${App} />`, document.getElementById('app'));
