// Lists, creates and drops the secondary indexes of a table with the records model.
import {html, useState} from './lib/preact.js';
import {addressOf} from './address.js';
import {run} from './api.js';
import {usePoll} from './poll.js';
import {bytes, count} from './format.js';
import {change, Grid, Loading} from './parts.js';

export function Indexes({table, refusal}) {
  const {data, error, refresh} = usePoll(() => run(['index', 'list'], table), 5);
  if (!data) return html`<${Loading} error=${error} />`;
  const drop = x => change(['index', 'drop', '--literal', table, x.index]).then(refresh);
  return html`
    <${Grid} caption="Indexes" empty="The table has no indexes." rows=${data.rows} columns=${[
      {name: 'index', label: 'Index', show: x => html`<a href=${addressOf(['data', table], [['index', x.index]])}>${x.index}</a>`},
      {name: 'paths', label: 'Fields', show: x => html`<code>${x.paths}</code>`},
      {name: 'prefix', label: 'Sort keys', show: x => (x.prefix ? html`<code>${x.prefix}…</code>` : 'all')},
      {name: 'state', label: 'State', show: x => (x.state === 'building' ? `building, ${x.percent} %` : x.state)},
      {name: 'bytes', label: 'Size', number: true, show: x => bytes(x.bytes)},
      {name: 'reads', label: 'Reads', number: true, show: x => count(x.reads)},
      {name: 'act', label: '', show: x => !refusal && html`<button onClick=${() => drop(x)}>Drop index …</button>`},
    ]} />
    ${!refusal && html`<${NewIndex} key=${data.rows.length} table=${table} refresh=${refresh} />`}`;
}

// pathsOf splits a list at spaces and commas that are outside quotes.
const pathsOf = text => text.match(/("(\\.|[^"\\])*"|[^\s,])+/g) ?? [];

function NewIndex({table, refresh}) {
  const [name, setName] = useState('');
  const [fields, setFields] = useState('');
  const create = e => {
    e.preventDefault();
    change(['index', 'create', '--no_wait', '--literal', table, name, ...pathsOf(fields)]).then(refresh);
  };
  return html`<form class="choices stacked new-index" onSubmit=${create}>
    <label>Name <input required placeholder="by_tag" value=${name} onInput=${e => setName(e.target.value)} /></label>
    <label class="long">Fields <input required placeholder="tags[*], opened" spellcheck="false" value=${fields}
      onInput=${e => setFields(e.target.value)} /></label>
    <button>Create index …</button></form>`;
}
