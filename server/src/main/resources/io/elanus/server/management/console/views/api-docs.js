// The routes of the REST API, from the server's OpenAPI document.

import * as api from '../api.js';
import {Badge, Card, Empty, Field, Loaded, Table, html, useLoad, useState} from '../ui.js';

const EXAMPLES = {string: '…', integer: 0, boolean: false, object: {}, array: []};

function Route({path, operation}) {
  const {properties, required = []} = operation.requestBody.content['application/json'].schema;
  const example = Object.fromEntries(required.map(name => [name, EXAMPLES[properties[name].type] ?? []]));
  return html`
    <details class="route">
      <summary><code>POST ${path}</code> <span class="muted">${operation.summary}</span></summary>
      <${Table} rows=${Object.keys(properties)} columns=${[
        ['Member', name => html`${name} ${required.includes(name) && html`<${Badge} tone="strong">required<//>`}`],
        ['Type', name => properties[name].type ?? 'any'],
      ]} />
      <pre>curl "$URI${path}" -d '${JSON.stringify(example)}'</pre>
    </details>`;
}

export function ApiDocs() {
  const [filter, setFilter] = useState('');
  const groups = ({paths}) => {
    const routes = Object.entries(paths).map(([path, item]) => ({path, operation: item.post}))
      .filter(route => `${route.path} ${route.operation.summary}`.toLowerCase().includes(filter.toLowerCase()));
    return routes.length === 0 ? html`<${Empty}>No route matches the filter.<//>`
      : [...new Set(routes.map(route => route.operation.tags[0]))].map(tag => html`
        <${Card} title=${tag}>
          ${routes.filter(route => route.operation.tags[0] === tag).map(route => html`<${Route} key=${route.path} ...${route} />`)}
        <//>`);
  };
  return html`
    <h1>REST API</h1>
    <p class="hint">
      The client port serves these routes and their description, <code>/openapi.json</code>. A response has the <code>code</code> 0 and
      its result in <code>data</code>, or another code and a <code>message</code>.
    </p>
    <div class="toolbar">
      <${Field} label="Filter routes"><input type="search" value=${filter} onInput=${event => setFilter(event.target.value)} /><//>
    </div>
    <${Loaded} state=${useLoad(api.openApi, [])}>${groups}<//>`;
}
