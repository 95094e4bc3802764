// One table: how it is, where it lies, its settings, and what can be done with it.
import {html, useState} from './lib/preact.js';
import {get, run} from './api.js';
import {usePoll} from './poll.js';
import {change, Facts, Grid, Loading, Problem} from './parts.js';
import {bytes, count, estimate, milliseconds, plural} from './format.js';
import {Latest} from './events.js';
import {History} from './history.js';
import {Indexes} from './indexes.js';
import {Settings} from './settings.js';
import {Shards} from './heat.js';
import {Findings, lackOf} from './cluster.js';
import {may, refusalOf} from './rights.js';

export function Table({cluster, place: [name]}) {
  const table = cluster.tables.find(t => t.name === name);
  const {data, error, refresh} = usePoll(async () => {
    const [known, set] = await Promise.all([get('settings'), run(['envs', 'get'], name)]);
    return {known, set: Object.fromEntries(set.rows.map(r => [r.key, r.value]))};
  }, 10, [!table]);
  // The cluster's list is a few seconds old, and lacks a table that was just created or recalled.
  if (!table && !error) return html`<h1>${name}</h1><${Loading} />`;
  if (!table) return html`<h1>${name}</h1><p>Table not found. <a href="#/tables">All tables</a></p>`;
  const path = encodeURIComponent(name), refusal = refusalOf(cluster, 'metadata', table);
  const findings = cluster.findings.filter(f => f.subject === 'table ' + name || f.subject.replace(/\.\d+$/, '') === 'shard ' + name ||
    table.whole < table.shards && f.severity === 'critical');
  const drop = () => change(['table', 'drop', '--literal', name]).then(done => { if (done) location.hash = '#/'; });
  return html`
    <div class="heading"><h1>${name} <small>${table.model} · ${plural(table.replicas, 'replica')} · ${plural(table.partitions, 'partition')}</small></h1>
      <p>${may('read', table) && html`<a class="button" href=${'#/data/' + path}>Records</a>
        <a class="button" href=${'#/changes/' + path}>Changes</a>`}
        ${may('list', cluster) && html`<a class="button" href=${'#/heat/' + path}>Heat map</a>`}</p></div>
    ${table.whole < table.shards && html`<p class="problem" role="alert">${lackOf(table)}.</p>`}
    ${findings.length > 0 && html`<${Findings} findings=${findings} />`}
    ${may('list', cluster) && html`<${Activity} table=${table} refusal=${refusalOf(cluster, 'control')} />`}
    ${table.model === 'records' && html`<section><h2>Indexes</h2>
      <${Indexes} table=${name} refusal=${refusal} /></section>`}
    <section><h2>Settings</h2>${!data ? html`<${Loading} error=${error} />` :
      html`<${Settings} ...${data} name=${name} refusal=${refusal} refresh=${refresh} />`}</section>
    ${may('drop', table) && html`<section><h2>Drop the table</h2>${cluster.may_change ?
      html`<p class="quiet">${cluster.may_change}</p>` :
      html`<p><button class="danger" onClick=${drop}>Drop …</button></p>`}</section>`}`;
}

// Activity shows a table's load, history and shards, which require a right on the whole cluster.
function Activity({table, refusal}) {
  const {name} = table;
  const {data, error, refresh} = usePoll(() => run(['shard', 'list', '--literal', name]), 10);
  const split = s => html`<button onClick=${() => change(['shard', 'split', s.shard]).then(refresh)}>Split</button>`;
  return html`
    <${Facts} of=${{
      'Reads/s': count(table.reads_per_sec), 'Writes/s': count(table.writes_per_sec), 'Read p99': milliseconds(table.read_p99_ms), 'Write p99': milliseconds(table.write_p99_ms),
      'Throttled/s': html`<span title=${`${count(table.delayed_per_sec)} delayed, ${count(table.rejected_per_sec)} rejected`}>${count(table.delayed_per_sec === null ? null : table.delayed_per_sec + table.rejected_per_sec)}</span>`,
      'Records': html`<span title=${bytes(table.bytes) + ' per replica'}>${estimate(table.estimated_records, table.model)}</span>`,
    }} />
    <${Overload} ...${table} />
    <${History} table=${name}><${Latest} subject=${name} /><//>
    <section><h2>Shards</h2>
      <p class="quiet">A shard holds a subset of the table's hash keys, and is replicated, moved and split as a unit.</p>
      ${!data ? html`<${Loading} error=${error} />` : html`<${Shards} table=${name} shards=${data.rows}
        wanted=${table.replicas} troubles=${table.troubles}
        more=${refusal ? [] : [{name: 'act', label: '', show: split}]} />`}</section>`;
}

const causes = {overload: 'Rejected/s: overload', deadline: 'Dropped/s: deadline passed', throttle: 'Rejected/s: throttle', quota: 'Rejected/s: quota', other: 'Rejected/s: other'};

// Overload appears only while requests are rejected, or wait for long.
const Overload = ({queue_p99_ms: wait, busy_per_sec: busy}) => (busy || wait >= 50) && html`<${Facts} of=${{
  'Time in queue, p99': milliseconds(wait), ...Object.fromEntries(Object.entries(busy ?? {}).map(([cause, rate]) => [causes[cause] ?? cause, count(rate)])),
}} />`;

export function Create({cluster}) {
  const [name, setName] = useState('');
  const [replicas, setReplicas] = useState(Math.min(3, cluster.nodes.length) || 3);
  const [model, setModel] = useState('records');
  const dropped = usePoll(() => run(['table', 'list', '--status', 'dropped']), 10);
  const alive = cluster.nodes.filter(n => n.state !== 'dead').length;
  const make = async e => {
    e.preventDefault();
    const words = ['table', 'create', '-r', replicas, '--model', model, '--fail_if_exist', '--literal', name];
    if (await change(words)) location.hash = '#/table/' + encodeURIComponent(name);
  };
  return html`<h1>New table</h1>
    ${cluster.may_change ? html`<p>${cluster.may_change}</p>` : html`<form class="fields" onSubmit=${make}>
      <label>Name <input required autofocus autocomplete="off" value=${name} onInput=${e => setName(e.target.value)} /></label>
      <label>Model <select value=${model} onChange=${e => setModel(e.target.value)}><option value="records">records: bytes under a hash key and a sort key</option><option value="ordered">ordered: keys in order, locks and sessions</option><option value="bins">bins: records of named, typed fields</option></select><small>The model cannot be changed later.</small></label>
      <label>Replicas <input type="number" min="1" max="5" value=${replicas} onInput=${e => setReplicas(e.target.value)} /><small>With three replicas, the table survives the loss of one node.</small></label>
      <${Problem} text=${may('list', cluster) && replicas > alive && `Each replica needs its own node, but the cluster has only ${plural(alive, 'live node')}.`} />
      <p><button class="main">Create …</button></p></form>`}
    ${dropped.data && html`<section><h2>Dropped tables</h2><${Grid} caption="Dropped tables" empty="There are no dropped tables to recall." rows=${dropped.data.rows.map(t => ({...t, key: t.table_id}))} columns=${[
      {name: 'table', label: 'Table', show: t => t.table}, {name: 'table_id', label: 'Id'},
      {name: 'act', label: '', show: t => !cluster.may_change && html`<button onClick=${() => change(['table', 'recall', t.table_id]).then(dropped.refresh)}>Recall …</button>`}]} /></section>`}`;
}
