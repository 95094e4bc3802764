// Lists the cluster's zones with their load, the shards whose quorum depends on each, and the latency between
// them.
import {html} from './lib/preact.js';
import {Grid} from './parts.js';
import {count, milliseconds, plural} from './format.js';

const link = l => html`<span class="block">${l.to}: ${l.cut ? html`<strong class="critical">unreachable</strong>` : milliseconds(l.trip_ms)}</span>`;

function rowOf(zone, nodes) {
  const own = nodes.filter(n => n.zone === zone.name);
  const alive = own.filter(n => n.state !== 'dead');
  const sum = name => alive.reduce((all, n) => all + (n[name] ?? 0), 0);
  const troubled = alive.length < own.length || zone.indispensable > 0 || zone.links.some(l => l.cut);
  return {
    ...zone, mark: troubled ? 'troubled' : '', nodes: own.length, alive: alive.length,
    leaders: sum('leaders'), replicas: sum('replicas'), reads: sum('reads_per_sec'), writes: sum('writes_per_sec'),
  };
}

export const Zones = ({zones = [], nodes}) => zones.length > 1 && html`<section><h2>Zones</h2>
  <${Grid} caption="Zones" rows=${zones.map(z => rowOf(z, nodes))} columns=${[
    {name: 'name', label: 'Zone'},
    {name: 'links', label: 'Round-trip times', sort: z => Math.max(0, ...z.links.map(l => l.trip_ms)), show: z => z.links.map(link)},
    {name: 'indispensable', label: 'Holds the majority of', show: z => (z.indispensable > 0 ? html`<strong class="warning">${plural(z.indispensable, 'shard')}</strong>` : '–')},
    {name: 'alive', label: 'Nodes alive', number: true, show: z => `${z.alive} of ${z.nodes}`},
    {name: 'reads', label: 'Reads/s', number: true, show: z => count(z.reads)},
    {name: 'writes', label: 'Writes/s', number: true, show: z => count(z.writes)},
    {name: 'leaders', label: 'Leads', number: true, show: z => `${z.leaders} of ${z.replicas}`},
  ]} /></section>`;
