// The first page: is the cluster well, and if not, what is to be done? Its lists of nodes and tables are also pages of their own.
import {html, useState} from './lib/preact.js';
import {addressOf} from './address.js';
import {run} from './api.js';
import {usePoll} from './poll.js';
import {Facts, Grid, Meter, change} from './parts.js';
import {Latest} from './events.js';
import {History} from './history.js';
import {strainOf, Strains, Vitals} from './strain.js';
import {Zones} from './zones.js';
import {may, mayCreate, refusalOf} from './rights.js';
import {bytes, clock, count, estimate, milliseconds, plural, shardName, stateInWords} from './format.js';

const signs = {well: '✓', warning: '!', critical: '✕', note: 'i'};

export function Cluster({cluster, outdated}) {
  const {nodes, tables, findings, metas} = cluster;
  if (cluster.state === 'limited') return html`<${OwnTables} ...${cluster} />`;
  return html`
    <section class=${'verdict ' + cluster.state}>
      <span class="sign" aria-hidden="true">${outdated ? '?' : signs[cluster.state]}</span>
      <h1 aria-live="polite">${outdated && 'Last known state: '}${cluster.summary}</h1>
      <p class="quiet">As of ${clock(cluster.at)}</p>
    </section>
    ${findings.length > 0 && html`<${Findings} findings=${findings} />`}
    ${cluster.known && html`<${Vitals} nodes=${nodes} tables=${tables} /><${Totals} nodes=${nodes} tables=${tables} /><${History}><${Latest} /><//>`}
    <${Zones} zones=${cluster.zones} nodes=${nodes} />
    ${nodes.length > 0 && html`<section><h2>Nodes</h2><${Nodes} nodes=${nodes} findings=${findings} /></section>`}
    ${cluster.known && html`<section><div class="heading"><h2>Tables</h2><${TableActions} ...${cluster} /></div><${Tables} tables=${tables} /></section>
    <section><h2>Jobs</h2><${Jobs} tables=${tables} refusal=${refusalOf(cluster, 'control')} /></section>`}
    <${Metas} metas=${metas} />`;
}

export function NodeList({cluster: {nodes, zones, findings, metas}}) {
  const ofNodes = findings.filter(f => f.subject.startsWith('node '));
  return html`<h1>Nodes</h1><${Nodes} nodes=${nodes} findings=${findings} />
    ${ofNodes.length > 0 && html`<${Findings} findings=${ofNodes} />`}<${Zones} zones=${zones} nodes=${nodes} /><${Metas} metas=${metas} />`;
}

export const TableList = ({cluster}) => (cluster.state === 'limited' ? html`<${OwnTables} ...${cluster} />` :
  html`<div class="heading"><h1>Tables</h1><${TableActions} ...${cluster} /></div><${Tables} tables=${cluster.tables} />`);

const TableActions = cluster => mayCreate(cluster) &&
  html`<p><a href="#/create">Dropped tables</a> <a class="button" href="#/create">New table</a></p>`;

const Tables = ({tables}) => html`<${Grid} caption="Tables" search="name" fixed order="whole" empty="There are no tables yet." rows=${tables.map(t => ({...t, mark: strainOf(t).length > 0 ? 'troubled' : ''}))} columns=${[
  {name: 'name', label: 'Table', width: '18%', show: t => html`<a href=${'#/table/' + encodeURIComponent(t.name)}>${t.name}</a><${Strains} of=${{...t, catching_up: 0}} />`},
  {name: 'model', label: 'Model'},
  {name: 'reads_per_sec', label: 'Reads/s', number: true, show: t => count(t.reads_per_sec)},
  {name: 'writes_per_sec', label: 'Writes/s', number: true, show: t => count(t.writes_per_sec)},
  {name: 'scans_per_sec', label: 'Scans/s', number: true, show: t => count(t.scans_per_sec)},
  ...latencies,
  {name: 'estimated_records', label: 'Records', number: true, show: t => estimate(t.estimated_records, t.model)},
  {name: 'bytes', label: 'Size', number: true, show: t => bytes(t.bytes)},
  {name: 'whole', label: 'Replicas', width: '18%', wide: true, sort: t => t.whole / t.shards, show: health},
]} />`;

const Metas = ({metas}) => metas.length > 0 && html`<section><h2>Meta servers</h2><ul class="plain">${metas.map(m => html`<li key=${m.address}>
  <${State} state=${m.error ? 'dead' : 'alive'} /> ${m.address} ${m.leads && html`<strong>(leader)</strong>`} <span class="quiet">${m.error}</span></li>`)}</ul></section>`;

// OwnTables is the first page of a user with rights on single tables.
const OwnTables = ({summary, tables, ...cluster}) => html`
  <div class="heading"><h1>Your tables</h1><${TableActions} ...${cluster} /></div><p>${summary}</p>
  <${Grid} caption="Tables" search="name" empty="You have not been granted access to any table yet." rows=${tables} columns=${[
    {name: 'name', label: 'Table', show: t => (may('read', t) ? html`<a href=${addressOf(['data', t.name])}>${t.name}</a>` : t.name)},
    {name: 'model', label: 'Model'},
    {name: 'act', label: '', show: t => html`<a href=${addressOf(['table', t.name])}>Settings</a>`},
  ]} />`;

const latencies = [
  {name: 'read_p99_ms', label: 'Read p99', number: true, show: x => milliseconds(x.read_p99_ms)},
  {name: 'write_p99_ms', label: 'Write p99', number: true, show: x => milliseconds(x.write_p99_ms)},
];

function Totals({nodes, tables}) {
  const over = (rows, name, combine) => rows.reduce((all, r) => (r[name] === null ? all : combine(all, r[name])), null);
  const sum = (rows, name) => over(rows, name, (a, b) => a + b);
  return html`<${Facts} of=${{
    'Nodes alive': `${nodes.filter(n => n.state !== 'dead').length} of ${nodes.length}`,
    'Reads/s': count(sum(tables, 'reads_per_sec')), 'Writes/s': count(sum(tables, 'writes_per_sec')), 'Errors/s': count(sum(nodes, 'failed_per_sec')),
    'Worst write p99': milliseconds(over(nodes, 'write_p99_ms', Math.max)), 'Records': estimate(sum(tables, 'estimated_records')),
  }} />`;
}

// Findings shows the worst few.
export function Findings({findings}) {
  const [most, setMost] = useState(3);
  return html`<section class="close"><h2 class="unseen">Findings</h2><ol class="findings">${findings.slice(0, most).map(f => html`
    <li key=${f.subject + f.what} class=${f.severity}><${Finding} ...${f} /></li>`)}</ol>
    ${findings.length > most && html`<button class="link" onClick=${() => setMost(Infinity)}>Show all ${findings.length} findings</button>`}</section>`;
}

// lackOf says what is wrong with a table that has not all of its replicas.
export const lackOf = t => (t.writable < t.shards ? `${t.shards - t.writable} of ${plural(t.shards, 'shard')} cannot be written` :
  `${t.shards - t.whole} of ${plural(t.shards, 'shard')} ${t.shards - t.whole === 1 ? 'lacks' : 'lack'} a replica`);

const health = t => (t.catching_up > 0 && t.writable === t.shards ? html`<strong class="warning">${t.catching_up} catching up</strong>` : t.whole === t.shards ? `all ${t.replicas}` : html`<strong class=${t.writable < t.shards ? 'critical' : 'warning'}>${lackOf(t)}</strong>`);

const capital = text => text[0].toUpperCase() + text.slice(1);

// headlineOf joins "node A" and "it is not alive" into a sentence. Of the whole cluster, "it" may mean something else.
const headlineOf = (subject, what) => capital(subject !== 'cluster' && what.startsWith('it ') ? subject + what.slice(2) : `${subject}: ${what}`);

function Step({text, command, terminal}) {
  if (command) return html`<a class="command" href=${addressOf(['shell', text])}>${text}</a>`;
  return terminal ? html`<code class="command">${text}</code> <span class="quiet">(in a terminal)</span>` : text;
}

function Finding({severity, subject, what, evidence = '', next}) {
  return html`
    <h3><span class="sign" aria-hidden="true">${signs[severity]}</span><span class="unseen">${severity}: </span>${headlineOf(subject, what)}</h3>
    <p class="evidence">${evidence.replace(/^(the|its?|a) /, capital)}</p>
    <p class="next"><span class="quiet">Next:</span> ${next.map((step, i) => html`<${Step} ...${step} />${i < next.length - 1 && !step.text.endsWith(':') ? '; ' : ' '}`)}</p>`;
}

export const State = ({state}) => html`<span class=${'state ' + state}>${state}</span>`;

// diskMeter shows one of the several disks of a node.
const diskMeter = d => (d.state === 'failed' ? html`<span class="block" title=${d.trouble}>${d.tag}: failed</span>` :
  html`<span class="block" title=${d.directory}><${Meter} used=${d.capacity_bytes - d.free_bytes} of=${d.capacity_bytes} text=${d.tag + ': ' + bytes(d.free_bytes) + ' free'} /></span>`);

// subjectsOf returns the subjects of the findings about a node, which may have its name or its IP address.
export const subjectsOf = node => ['node ' + node.name, 'node ' + node.address];

// Nodes lists those in trouble first.
function Nodes({nodes, findings}) {
  const named = new Set(findings.filter(f => f.severity !== 'note').map(f => f.subject));
  const markOf = n => (n.state !== 'alive' ? n.state : subjectsOf(n).some(s => named.has(s)) ? 'troubled' : '');
  const rank = n => ['dead', 'silent', 'troubled', ''].indexOf(n.mark);
  const rows = nodes.map(n => ({...n, address: `${n.name} ${n.address}`, ip: n.address, mark: markOf(n), used: n.capacity_bytes - n.free_bytes})).sort((a, b) => rank(a) - rank(b));
  return html`<${Grid} caption="Nodes" fixed search="address" rows=${rows} columns=${[
    {name: 'address', label: 'Node', width: '15%', show: n => html`<a href=${'#/node/' + encodeURIComponent(n.name)}>${n.name}</a><span class="quiet block">${[n.name !== n.ip && n.ip, n.zone && 'zone ' + n.zone, n.version].filter(Boolean).join(' · ')}</span>`},
    {name: 'state', label: 'State', width: '11%', show: n => html`<span title=${n.error}><${State} state=${n.state} /></span><${Strains} of=${n} />`},
    {name: 'used', label: 'Disk', width: '11%', sort: n => n.used / n.capacity_bytes, show: n => (n.disks?.length > 1 ? n.disks.map(diskMeter) : n.capacity_bytes ?
      html`<${Meter} used=${n.used} of=${n.capacity_bytes} text=${bytes(n.free_bytes) + ' free'} />` : '–')},
    {name: 'cpus', label: 'CPUs', number: true, show: n => (n.cpus === null ? '–' : n.cpus.toFixed(1))},
    {name: 'memory_bytes', label: 'Memory', number: true, show: n => bytes(n.memory_bytes)},
    {name: 'reads_per_sec', label: 'Reads/s', number: true, show: n => count(n.reads_per_sec)},
    {name: 'writes_per_sec', label: 'Writes/s', number: true, show: n => count(n.writes_per_sec)},
    {name: 'failed_per_sec', label: 'Errors/s', number: true, show: n => count(n.failed_per_sec)},
    ...latencies,
    {name: 'leaders', label: 'Leads', number: true, show: n => (n.state === 'dead' ? '–' : `${n.leaders} of ${n.replicas}`)},
  ]} />`;
}

function Jobs({tables, refusal}) {
  const {data, error, refresh} = usePoll(() => run(['job', 'list']), 10);
  if (!data) return html`<p class="quiet">${error || ' '}</p>`;
  if (data.rows.length === 0) return html`<p class="quiet">No jobs are running. Splits, compactions, backups and drains appear here.</p>`;
  return html`<ul class="jobs">${data.rows.map(j => html`<li key=${j.job}>
    <strong>${j.job.replace(/(?<=^split:).*/, shard => shardName(tables, shard))}</strong> ${stateInWords(j.state)} ${j.percent !== null && html`<progress max="100" value=${j.percent}></progress> ${j.percent} %`}
    ${j.left && html`<span class="quiet">left: ${j.left}</span>`}
    ${!refusal && !j.job.startsWith('compact:') && html`<button onClick=${() => change(['job', 'cancel', '--literal', j.job]).then(refresh)}>Cancel</button>`}</li>`)}</ul>
    <p class="quiet">${plural(data.rows.length, 'job')}</p>`;
}
