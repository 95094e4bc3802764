// The page that lists the most expensive kinds of query.
import {html} from './lib/preact.js';
import {run} from './api.js';
import {usePoll} from './poll.js';
import {Grid, Loading} from './parts.js';
import {count, duration} from './format.js';

const counted = (name, label) => ({name, label, number: true, show: r => count(r[name])});

const columns = [
  counted('cost_ms', 'Cost (ms)'),
  {name: 'table', label: 'Table'},
  {name: 'filter', label: 'Query', show: r => html`${r.request} <code>${r.filter}</code>`},
  {name: 'index', label: 'Index', show: r => r.index ?? 'none'},
  {name: 'user', label: 'User'},
  counted('calls', 'Calls'),
  counted('examined', 'Examined'),
  counted('returned', 'Returned'),
  {name: 'idle_seconds', label: 'Last run', number: true, show: r => `${duration(r.idle_seconds)} ago`},
];

export function Queries() {
  const {data, error} = usePoll(() => run(['hot_queries']), 5);
  return html`<h1>Queries</h1>
    <p class="quiet">The estimated CPU time used by each kind of query since the nodes started.
      A query that examines far more records than it returns needs an index on the fields of its filter.</p>
    ${data ? html`<${Grid} caption="Queries" search="filter" order="-cost_ms" empty="No queries have run yet."
      rows=${data.rows.map((r, i) => ({...r, key: i + 1}))} columns=${columns} />` : html`<${Loading} error=${error} />`}`;
}
