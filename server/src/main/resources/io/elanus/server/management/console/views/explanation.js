// The explanation of a search: where its time went, and then its steps as a waterfall.

import {Card, Span, bytes, duration, html, number, physicalMs} from '../ui.js';

const MAX_STEPS = 200;

// An instant in which steps of several activities run counts for the first of them.
const ACTIVITIES = [
  ['Embedding the query', ['Proxy-EmbedQuery']],
  ['Searching', ['Segment-Search', 'Joint-Search']],
  ['Waiting for recent writes', ['Delegator-waitTSafe']],
  ['Counting terms for BM25', ['Delegator-ExpandTerms', 'Delegator-CountTerms']],
  ['Merging hits and reading fields', ['Delegator-Merge', 'Delegator-Query']],
];

function stepName(step) {
  switch (step.step) {
    case 'Read': return 'total';
    case 'Remote-Read': return 'on another node';
    case 'Proxy-EmbedQuery': return 'embed the query';
    case 'Delegator-ExpandTerms': return 'find similar terms';
    case 'Delegator-CountTerms': return 'count terms for BM25';
    case 'Delegator-Search': return 'search shard';
    case 'Delegator-Query': return 'fetch rows';
    case 'Delegator-waitTSafe': return 'wait for ServiceTime';
    case 'Delegator-Merge': return 'merge, fetch output fields';
    case 'Segment-Search': case 'Segment-Query': return `${step['segment.state']} segment`;
    case 'Joint-Search': return 'search the sealed segments together';
    default: return step.step;
  }
}

function stepDetails({step, startUs, us, steps, failure, 'candidates.scanned': scanned, 'rows.rescored': rescored, 'bytes.read': read, 'filter.conditions': conditions = [], ...facts}) {
  const work = [scanned && `${number(scanned)} candidates scanned`, rescored && `${number(rescored)} rows rescored`, read && `${bytes(read)} read from disk`];
  const has = (name, text) => facts[name] !== undefined && facts[name] !== '' && text(facts[name]);
  const parts = step.startsWith('Segment-') ? [
    has('rows.passed', passed => `${number(passed)} of ${number(facts.rows)} rows passed`),
    has('filter.plan', plan => `filter by ${plan}`),
    has('index', index => `index ${index}`),
    has('rows.indexed', rows => rows > 0 && `${number(rows)} vectors quantized`),
    ...work,
  ] : step === 'Delegator-waitTSafe' ? [
    has('guarantee.timetick', tick => `until a time tick advanced it by ${duration(physicalMs(tick) - physicalMs(facts['service.timetick']))} or more`),
  ] : facts['message.vchannel'] ? [facts['message.vchannel'], ...work] : [...Object.entries(facts).filter(([, value]) => value !== '').map(([name, value]) => `${name.replace('message.', '')} ${value}`), ...work];
  const filter = conditions.map(each => `${each.condition}: ${each.method}, ${number(each.rows)} rows, ${bytes(each.bytes)}`);
  return [...parts, ...filter, failure && `failed: ${failure}`].filter(Boolean).join(' · ');
}

// A count of terms has no hits to merge.
const childrenOf = ({step, steps = []}) => steps.filter(child => !step.endsWith('Terms') || child.step !== 'Delegator-Merge');
const flatten = (step, depth = 0) => [{step, depth}, ...childrenOf(step).flatMap(child => flatten(child, depth + 1))];

function Waterfall({root}) {
  const steps = flatten(root);
  return html`
    <ol class="waterfall steps">
      ${steps.slice(0, MAX_STEPS).map(({step, depth}) => html`
        <li>
          <span style=${{paddingLeft: `${depth * 0.8}rem`}}>${stepName(step)}</span>
          <span class="track">
            <${Span} start=${step.startUs} length=${step.us} total=${Math.max(1, root.us)} tone=${step.failure ? 'bad' : `phase${depth % 6 + 1}`} />
          </span>
          <span class="number">${duration(step.us / 1000)}</span>
          <small style=${{paddingLeft: `${depth * 0.8}rem`}}>${stepDetails(step)}</small>
        </li>`)}
    </ol>
    ${steps.length > MAX_STEPS && html`<p class="hint">${number(steps.length - MAX_STEPS)} more steps are not shown.</p>`}`;
}

/** Returns the microseconds in which at least one of `steps` ran. */
function coveredUs(steps) {
  let total = 0, end = 0;
  for (const {startUs, us} of [...steps].sort((a, b) => a.startUs - b.startUs)) {
    total += Math.max(0, startUs + us - Math.max(startUs, end));
    end = Math.max(end, startUs + us);
  }
  return total;
}

/** Divides the duration of `root` into [activity, microseconds], the longest first. */
function breakDown(root) {
  const steps = flatten(root).map(({step}) => step);
  const upTo = count => coveredUs(steps.filter(({step}) => ACTIVITIES.slice(0, count).some(([, names]) => names.includes(step))));
  const parts = ACTIVITIES.map(([activity], i) => [activity, upTo(i + 1) - upTo(i)]);
  return [...parts, ['Planning, queuing and transfer', root.us - upTo(ACTIVITIES.length)]].filter(([, us]) => us > 0).sort(([, a], [, b]) => b - a);
}

export const Explanation = ({root, hint}) => html`
  <${Card} title="The search took ${duration(root.us / 1000)}" hint=${hint}>
    <ol class="waterfall breakdown">
      ${breakDown(root).map(([activity, us]) => html`
        <li>
          <span>${activity}</span>
          <span class="track"><${Span} start=${0} length=${us} total=${root.us} tone="phase3" /></span>
          <span class="number">${duration(us / 1000)}</span>
        </li>`)}
    </ol>
    <details><summary>All steps</summary><${Waterfall} root=${root} /></details>
  <//>`;
