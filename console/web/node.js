// The page for one replica server, showing its state, load, disks and shards.
import {html} from './lib/preact.js';
import {run, serverNow} from './api.js';
import {usePoll} from './poll.js';
import {Facts, Grid, Loading, Meter} from './parts.js';
import {bytes, count, duration, milliseconds, shardName, stateInWords} from './format.js';
import {Findings, State, subjectsOf} from './cluster.js';
import {Latest} from './events.js';
import {History} from './history.js';

export function Node({cluster, place: [address]}) {
  const node = cluster.nodes.find(n => n.name === address || n.address === address);
  if (!node) return html`<h1>${address}</h1><p>Node not found. <a href="#/nodes">All nodes</a></p>`;
  const findings = cluster.findings.filter(f => subjectsOf(node).includes(f.subject));
  const about = [node.name !== node.address && node.address, node.zone && 'zone ' + node.zone, node.version, node.started && 'up for ' + duration(serverNow() / 1000 - node.started)];
  return html`
    <h1>${node.name} <small><${State} state=${node.state} /> ${about.filter(Boolean).map(text => ' · ' + text)}</small></h1>
    ${findings.length > 0 && html`<${Findings} findings=${findings} />`}
    <${Facts} of=${{
      'Reads/s': count(node.reads_per_sec), 'Writes/s': count(node.writes_per_sec), 'Errors/s': count(node.failed_per_sec),
      'Write p99': milliseconds(node.write_p99_ms), 'CPUs': node.cpus === null ? '–' : node.cpus.toFixed(1), 'Memory': bytes(node.memory_bytes),
    }} />
    <${History} node=${node.name}><${Latest} subject=${node.name} /><//>
    <${Disks} node=${node} />
    ${node.state !== 'dead' && html`<section><h2>Replicas</h2><${Replicas} address=${node.name} tables=${cluster.tables} /></section>`}`;
}

function Disks({node}) {
  const disks = node.disks?.length ? node.disks : node.capacity_bytes ? [node] : [];
  return html`<section class="disks"><h2>Disks</h2>
    ${disks.length === 0 && html`<p class="quiet">Unavailable while the node is not responding.</p>`}
    ${disks.map(d => html`<p><code>${d.directory}</code> ${d.trouble && html`<strong class="critical">failed: ${d.trouble}</strong>`}
      <${Meter} used=${d.capacity_bytes - d.free_bytes} of=${d.capacity_bytes} text=${`${bytes(d.free_bytes)} free of ${bytes(d.capacity_bytes)}`} /></p>`)}
  </section>`;
}

function Replicas({address, tables}) {
  const {data, error} = usePoll(() => run(['shard', 'list']), 10);
  if (!data) return html`<${Loading} error=${error} />`;
  const names = new Map(tables.map(t => [t.id, t.name]));
  const rows = data.rows.filter(s => s.leader === address || s.followers.includes(address))
    .map(s => ({...s, key: s.shard, table: names.get(parseInt(s.shard)), role: s.leader === address ? 'leader' : 'follower'}));
  return html`<${Grid} caption="Replicas" search="table" order="table" empty="This node has no replicas." rows=${rows} columns=${[
    {name: 'table', label: 'Shard', show: s => (s.table ? html`<a href=${'#/table/' + encodeURIComponent(s.table)}>${shardName(tables, s.shard)}</a>` : `${s.shard} (dropped table)`)},
    {name: 'role', label: 'Role'}, {name: 'bytes', label: 'Size', number: true, show: s => bytes(s.bytes)}, {name: 'state', label: 'State', show: s => stateInWords(s.state)},
  ]} />`;
}
