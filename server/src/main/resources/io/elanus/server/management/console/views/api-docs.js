// The routes of the REST API, from the server's OpenAPI document, each with a form that sends a request.

import * as api from '../api.js';
import {Alert, Badge, Card, Empty, Field, Loaded, Table, html, useLoad, useState} from '../ui.js';
import {parseExactly} from '../values.js';

const EXAMPLES = {string: '…', integer: 0, boolean: false, object: {}, array: []};

// Members that a route does not require, but without which its simplest request fails.
const EXTRA_MEMBERS = {'/v2/vectordb/collections/create': {dimension: 768}};

const MAX_RESPONSE_CHARS = 200_000;

/** Indents JSON without rounding its numbers, in the browsers that can. */
function format(json) {
  if (json.length > MAX_RESPONSE_CHARS) return `${json.slice(0, MAX_RESPONSE_CHARS)}… (the rest is not shown)`;
  if (!JSON.rawJSON) return json;
  return JSON.stringify(parseExactly(json), null, 2);
}

function Request({path, example, session}) {
  const [body, setBody] = useState(JSON.stringify(example, null, 2));
  const [{isRunning, response, error}, setState] = useState({});
  const submit = async event => {
    event.preventDefault();
    setState({isRunning: true});
    try {
      setState({response: format(await api.send(path.replace('/v2/vectordb/', ''), body))});
      api.refresh();
    } catch (failure) {
      setState({error: failure});
    }
  };
  return html`
    <form onSubmit=${submit}>
      <${Field} label="Request body"><textarea rows="7" spellcheck=${false} value=${body} onInput=${event => setBody(event.target.value)} /><//>
      <pre>curl '${api.clientUri(session)}${path}' ${session.user && '-H "Authorization: Bearer $ELANUS_TOKEN" '}-d '${body.replace(/\n\s*/g, ' ').replaceAll("'", "'\\''")}'</pre>
      <p><button class="primary" disabled=${isRunning}>Send</button></p>
      <${Alert} error=${error} />
      ${response && html`<pre class="response" role="region" aria-label="Response" tabindex="0">${response}</pre>`}
    </form>`;
}

function Route({path, operation, session}) {
  const {properties, required = []} = operation.requestBody.content['application/json'].schema;
  const example = {...Object.fromEntries(required.map(name => [name, EXAMPLES[properties[name].type] ?? []])), ...EXTRA_MEMBERS[path]};
  return html`
    <details class="route">
      <summary><code>POST ${path}</code> <span class="muted">${operation.summary}</span></summary>
      <div class="grid results">
        <${Request} path=${path} example=${example} session=${session} />
        <${Table} rows=${Object.keys(properties)} columns=${[
          ['Member', name => html`${name} ${required.includes(name) && html`<${Badge} tone="strong">required<//>`}`],
          ['Type', name => properties[name].type ?? 'any'],
        ]} />
      </div>
    </details>`;
}

export function ApiDocs({session}) {
  const [filter, setFilter] = useState('');
  const groups = ({paths}) => {
    const routes = Object.entries(paths).map(([path, item]) => ({path, operation: item.post}))
      .filter(route => `${route.path} ${route.operation.summary}`.toLowerCase().includes(filter.toLowerCase()));
    return routes.length === 0 ? html`<${Empty}>No route matches the filter.<//>`
      : [...new Set(routes.map(route => route.operation.tags[0]))].map(tag => html`
        <${Card} key=${tag} title=${tag}>
          ${routes.filter(route => route.operation.tags[0] === tag).map(route => html`<${Route} key=${route.path} ...${route} session=${session} />`)}
        <//>`);
  };
  return html`
    <h1>REST API</h1>
    <p class="hint">
      The client port serves these routes and their description, <code>/openapi.json</code>. A response has the <code>code</code> 0 and${' '}
      its result in <code>data</code>, or another code and a <code>message</code>. Requests from this page run with your privileges, without confirmation.
      ${session.user && ` For curl, set the variable ELANUS_TOKEN to ${session.user}:PASSWORD.`}
    </p>
    <div class="toolbar">
      <${Field} label="Filter routes"><input type="search" value=${filter} onInput=${event => setFilter(event.target.value)} /><//>
    </div>
    <${Loaded} state=${useLoad(api.openApi, [])}>${groups}<//>`;
}
