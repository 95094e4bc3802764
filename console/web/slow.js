// The slow requests of all tables, as they come.
import {html} from './lib/preact.js';
import {run} from './api.js';
import {usePoll} from './poll.js';
import {Grid, Loading} from './parts.js';
import {clock, count, milliseconds, shardName} from './format.js';

export function Slow({cluster}) {
  const {data, error} = usePoll(() => run(['slow_log']), 3);
  return html`<h1>Slow requests</h1>
    <p class="quiet">Recent requests that took longer than their table's <code>replica.slow_query_threshold</code>. Each node keeps its own log, so requests served by a node that is down are missing.</p>
    ${data ? html`<${Requests} rows=${data.rows} tables=${cluster.tables} />` : html`<${Loading} error=${error} />`}`;
}

const describeRead = r => (r.filter || r.examined > 0) && html`<code>${r.filter}</code>
  ${r.index && ` using ${r.index}`}${` ${count(r.examined)} examined, ${count(r.returned)} returned`}`;

export const Requests = ({rows, tables}) => html`<${Grid} caption="Slow requests" search="hash_key" order="-time" empty="No slow requests."
  rows=${rows.map((r, i) => ({...r, key: i + 1}))} columns=${[
    {name: 'time', label: 'Time', show: r => clock(r.time)}, {name: 'took_ms', label: 'Took', number: true, show: r => milliseconds(r.took_ms)},
    {name: 'request', label: 'Request'}, {name: 'hash_key', label: 'Hash key', show: r => html`<code>${r.hash_key}</code>`},
    {name: 'user', label: 'User'}, {name: 'filter', label: 'Query', wide: true, show: describeRead},
    {name: 'stages_ms', label: 'Where the time went (ms)', wide: true}, {name: 'client', label: 'Client', wide: true},
    {name: 'shard', label: 'Shard', show: r => shardName(tables, r.shard)}, {name: 'node', label: 'Node', wide: true}]} />`;
