// The heat map: when and where requests came. Without a table each row is a table, with
// one each row is a range of its keys.
import {html, useEffect, useRef, useState} from './lib/preact.js';
import {get, run, serverNow} from './api.js';
import {usePoll} from './poll.js';
import {Grid, Loading, TableChoice, Tabs} from './parts.js';
import {bytes, clock, count, plural, shardName, stateInWords} from './format.js';
import {may} from './rights.js';
import {Requests} from './slow.js';
import {Gap, spans} from './history.js';

export function Heat({cluster, place: [table = '', shard = '']}) {
  const [span, setSpan] = useState('15 min');
  const [kind, setKind] = useState('all');
  const away = cluster.nodes.filter(n => n.state !== 'alive').length;
  const {data, error} = usePoll(async () => {
    const [{maps, moved}, shards, events] = await Promise.all([
      get('heat?' + new URLSearchParams({minutes: spans[span], table})), table && run(['shard', 'list', '--literal', table]),
      run(['cluster', 'events', '--count', 0]).catch(() => ({}))]);
    return {maps, moved, shards: shards.rows ?? [], events: events.rows ?? []};
  }, 20, [span, away]);
  const zoomed = data?.shards.find(s => s.shard === shard);
  const moved = data?.moved, since = data && Math.max(completeSince(cluster.nodes, data.events), moved);
  const gap = gapOf(cluster.nodes, moved, spans[span]);
  const rows = data && rowsOf(data.maps, table, kind, zoomed, since);
  const choose = row => { location.hash = table ? linkTo(table, data.shards.find(s => overlap(s.slots, row.name))?.shard) : linkTo(row.name); };
  return html`
    <h1>${table ? html`<a href="#/heat">Heat map</a> › ${shard ? html`<a href=${linkTo(table)}>${table}</a> › shard ${nameOf(table, shard)}` : table}` : 'Heat map'}</h1>
    <div class="choices">
      <${TableChoice} page="heat" tables=${cluster.tables} name=${table}><option value="">all tables</option><//>
      <${Tabs} label="Time range" names=${Object.keys(spans)} chosen=${span} choose=${setSpan} />
      <${Tabs} label="Requests" names=${['all', 'reads', 'writes']} chosen=${kind} choose=${setKind} />
    </div>
    ${!rows ? html`<${Loading} error=${error} />` : html`
      <div class="card">${rows.list.length === 0 ? html`<p class="quiet">${gap ? 'No requests in the data that is still available.' : 'No requests in this period.'}</p>` :
        html`<p>${skewOf(rows, table)} ${table && html`<span class="quiet">Each row is a range of slots. Every hash key maps to one slot.</span>`}</p><${Map} ...${rows} choose=${!shard && choose} />`}<${Gap} why=${gap} /></div>
      ${may('control', cluster) && html`<${Parts} tables=${cluster.tables} table=${table} shard=${shard}
        shards=${zoomed ? [zoomed] : data.shards} />`}`}`;
}

// gapOf says why the map is incomplete, if it is. Each node counts the requests that it serves in its
// own memory, so the counts of a node that is away or has restarted are missing, and those of a replica that has moved.
function gapOf(nodes, moved, minutes) {
  const away = nodes.filter(n => n.state !== 'alive');
  if (away.length) return `Incomplete: the requests that ${away.map(n => n.address).join(', ')} served are missing. The charts on the Cluster page include them.`;
  const newest = nodes.reduce((a, b) => (b.started > a.started ? b : a), {started: 0});
  const [since, why] = moved > newest.started ? [moved, 'a shard left the node that had counted its requests'] : [newest.started, `${newest.address} started counting`];
  return since >= serverNow() / 1000 - 60 * minutes && `Incomplete before ${clock(since * 1000)}, when ${why}.`;
}

// completeSince gives the time in seconds from which the counts of all nodes are there: since the last one
// stopped answering or restarted. If all started together, the minute in which they did is not skewed, and counts.
function completeSince(nodes, events) {
  const left = n => Date.parse(events.find(e => e.subject === n.name && e.kind === 'node' && e.level === 'warning')?.time) / 1000 || serverNow() / 1000;
  const starts = nodes.filter(n => n.state === 'alive' && n.started).map(n => n.started);
  return Math.max(0, ...starts.map(at => (at > Math.min(...starts) + 60 ? at : at - at % 60)), ...nodes.filter(n => n.state !== 'alive').map(left));
}

const linkTo = (table, shard = '') => `#/heat/${encodeURIComponent(table)}/${shard}`;

// overlap compares two ranges of slots, each written as 0000-7fff.
const overlap = (a, b) => a.slice(0, 4) <= b.slice(5) && b.slice(0, 4) <= a.slice(5);

// rowsOf gives what is drawn: rows of requests a minute, the busiest table first. The first columns may
// lack the counts of a node; they are lost, and left out of the sums that name the busiest row.
function rowsOf(maps, table, kind, shard, since) {
  const list = [], {first, step} = maps[0] || {};
  const lost = Math.max(0, Math.ceil((since / 60 - first) / step)) || 0;
  for (const map of maps) {
    map.reads.forEach((reads, i) => {
      if (shard && !overlap(shard.slots, slotsOf(i, map.reads.length))) return;
      const cells = reads.map((n, x) => ((kind === 'writes' ? 0 : n) + (kind === 'reads' ? 0 : map.writes[i][x])) / map.step);
      list.push({name: table ? slotsOf(i, map.reads.length) : map.table, cells, sum: cells.slice(lost).reduce((a, b) => a + b, 0)});
    });
  }
  if (!table) list.sort((a, b) => b.sum - a.sum);
  const drawn = list.some(r => r.cells.some(n => n > 0)) ? list.slice(0, 100) : [];
  return {list: drawn, first, step, lost, most: Math.max(0, ...drawn.map(r => Math.max(...r.cells)))};
}

function slotsOf(i, of) {
  const size = 0x10000 / of;
  const text = n => n.toString(16).padStart(4, '0');
  return `${text(i * size)}–${text((i + 1) * size - 1)}`;
}

// skewOf says in words what the colours show.
function skewOf({list, lost, first, step}, table) {
  const all = list.reduce((sum, r) => sum + r.sum, 0);
  if (all === 0) return 'The hatched minutes are incomplete, and no request has been counted since.';
  const hot = list.reduce((a, b) => (b.sum > a.sum ? b : a));
  const share = Math.round(100 * hot.sum / all);
  const period = lost > 0 ? ` since ${timeOf(first + lost * step)}` : '';
  if (list.length === 1) return `Only ${hot.name} had requests${period}.`;
  const even = Math.round(100 / list.length);
  return table && share < 3 * even ? `The requests${period} are spread evenly over the keys.` :
    html`${table && 'The slots '}<strong>${hot.name}</strong> received ${share} % of the requests${period}${table && `; an even share would be ${even} %`}.`;
}

const left = 84, bottom = 22;

// Map draws the rows. Arrow keys go from cell to cell as the mouse does.
function Map({list, first, step, lost, most, choose}) {
  const canvas = useRef();
  const [at, setAt] = useState(null);
  const columns = list[0].cells.length;
  const height = Math.max(10, Math.min(32, Math.floor(420 / list.length)));
  useEffect(() => {
    const paint = () => draw(canvas.current, list, first, step, lost, most, height, at);
    paint();
    const size = new ResizeObserver(paint);
    size.observe(canvas.current);
    const theme = matchMedia('(prefers-color-scheme: dark)');
    theme.addEventListener('change', paint);
    return () => { size.disconnect(); theme.removeEventListener('change', paint); };
  });
  const point = e => {
    const box = canvas.current.getBoundingClientRect();
    const x = Math.floor((e.clientX - box.left - left) / (box.width - left) * columns), y = Math.floor((e.clientY - box.top) / height);
    setAt(x >= 0 && x < columns && y >= 0 && y < list.length ? [x, y] : null);
  };
  const key = e => {
    const move = {ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1]}[e.key];
    if (e.key === 'Enter' && at && choose) choose(list[at[1]]);
    if (!move) return;
    e.preventDefault();
    const [x, y] = at || [columns - 1, 0];
    setAt(at ? [Math.max(0, Math.min(columns - 1, x + move[0])), Math.max(0, Math.min(list.length - 1, y + move[1]))] : [x, y]);
  };
  const cell = at && list[at[1]];
  return html`<figure class="heat">
    <canvas ref=${canvas} tabindex="0" role="img" aria-label="Heat map of requests over time; use the arrow keys to read individual cells" style=${{height: height * list.length + bottom + 'px'}}
      onMouseMove=${point} onMouseLeave=${() => setAt(null)} onKeyDown=${key} onClick=${() => cell && choose && choose(cell)}></canvas>
    <figcaption aria-live="polite">${cell ? html`<strong>${cell.name}</strong> at ${timeOf(first + at[0] * step)}: ${at[0] < lost && !cell.cells[at[0]] ? 'unknown' :
      `${at[0] < lost ? 'at least ' : ''}${plural(Math.round(cell.cells[at[0]]), 'request')} a minute`}` :
      `Brighter cells are busier; the busiest had ${plural(Math.round(most), 'request')} a minute.${lost > 0 ? ' Hatched minutes are incomplete.' : ''}${choose ? ' Choose a row to zoom in.' : ''}`}</figcaption>
  </figure>`;
}

const timeOf = minute => new Date(minute * 60000).toLocaleTimeString('en-GB', {hour: '2-digit', minute: '2-digit'});

// The colours from quiet to busy; their lightness rises all the way, so that they can be
// told apart without seeing hues.
const colours = [[22, 32, 58], [66, 41, 112], [137, 45, 117], [205, 70, 82], [244, 135, 52], [252, 230, 130]];

// A minute of which nothing is known must not look like a quiet one.
const unknownColour = '#8a9391';

function colourOf(share) {
  const at = Math.min(0.9999, share) * (colours.length - 1), i = Math.floor(at);
  return `rgb(${colours[i].map((c, k) => Math.round(c + (colours[i + 1][k] - c) * (at - i))).join(' ')})`;
}

function draw(canvas, list, first, step, lost, most, height, at) {
  const scale = devicePixelRatio, width = canvas.clientWidth, columns = list[0].cells.length, wide = (width - left) / columns;
  if (wide <= 0) return; // it is not laid out yet
  canvas.width = width * scale;
  canvas.height = canvas.clientHeight * scale;
  const pen = canvas.getContext('2d');
  pen.scale(scale, scale);
  const style = getComputedStyle(canvas);
  pen.font = `12px ${style.fontFamily}`;
  list.forEach((row, y) => {
    pen.fillStyle = style.color;
    if (height >= 12 || y % 2 === 0) pen.fillText(row.name, 0, y * height + height / 2 + 4, left - 8);
    row.cells.forEach((n, x) => {
      // By the root: a hot key stands out, and the rest can still be seen.
      pen.fillStyle = x < lost && n === 0 ? unknownColour : colourOf(n === 0 ? 0 : 0.12 + 0.88 * Math.sqrt(n / most));
      pen.fillRect(left + Math.floor(x * wide), y * height, Math.ceil(wide), height - 1);
    });
  });
  if (lost > 0) hatch(pen, Math.min(lost, columns) * wide, height * list.length);
  pen.fillStyle = style.color;
  for (let x = 0, every = Math.ceil(70 / wide); (columns - x) * wide > 36; x += every) pen.fillText(timeOf(first + x * step), left + x * wide, height * list.length + 16);
  if (at) {
    pen.strokeStyle = '#fff';
    pen.lineWidth = 2;
    pen.strokeRect(left + at[0] * wide, at[1] * height, Math.max(4, wide), height - 1);
  }
}

// hatch draws diagonal lines over the first columns.
function hatch(pen, width, height) {
  pen.save();
  pen.beginPath();
  pen.rect(left, 0, width, height);
  pen.clip();
  pen.beginPath();
  for (let x = left - height; x < left + width; x += 8) {
    pen.moveTo(x, height);
    pen.lineTo(x + height, 0);
  }
  // A dark line beside a light one shows on every colour.
  pen.shadowColor = 'rgb(0 0 0 / 70%)';
  pen.shadowOffsetX = 2;
  pen.strokeStyle = 'rgb(255 255 255 / 60%)';
  pen.stroke();
  pen.restore();
}

// Parts tells what is behind the heat: keys, clients, slow requests and shards.
function Parts({tables, table, shard, shards}) {
  const {data, error} = usePoll(() => Promise.all(['hot_keys', 'hot_clients', 'slow_log'].map(async verb =>
    (await run(table ? [verb, '--literal', table] : [verb])).rows.filter(r => !shard || r.shard === shard).map((r, i) => ({...r, key: i + 1})))), 5);
  if (!data) return html`<${Loading} error=${error} />`;
  const [keys, clients, slow] = data;
  const {replicas, troubles} = tables.find(t => t.name === table) ?? {};
  const load = [{name: 'shard', label: 'Shard', show: k => shardName(tables, k.shard)}, {name: 'share_percent', label: 'Share', number: true, show: k => k.share_percent + ' %'},
    {name: 'requests', label: 'Requests', number: true, show: k => count(k.requests)}];
  return html`<div class="pair">
      <section><h2>Hottest keys right now</h2><${Grid} caption="Hot keys" order="-requests" empty="No requests in the last few seconds." rows=${keys.slice(0, 8)}
        columns=${[{name: 'hash_key', label: 'Hash key', show: k => html`<code>${k.hash_key}</code>`}, {name: 'kind', label: 'Kind'}, ...load]} /></section>
      <section><h2>Busiest clients right now</h2><${Grid} caption="Clients" order="-requests" empty="Too few requests in the last few seconds." rows=${clients.slice(0, 8)}
        columns=${[{name: 'client', label: 'Client'}, ...load]} /></section>
    </div>
    ${table && html`<section><h2>Shards</h2><${Shards} table=${table} shards=${shards} wanted=${replicas} troubles=${troubles} /></section>
      <section><h2>Slow requests</h2><${Requests} rows=${slow} tables=${tables} /></section>`}`;
}

// nameOf gives a shard's name as people type it: users.0 for 4.0.
const nameOf = (table, shard) => table + shard.slice(shard.lastIndexOf('.'));

// Shards marks those with fewer than the wanted number of replicas. troubles says which replica is missing, and why.
export const Shards = ({table, shards, wanted = 0, troubles = [], more = []}) => html`<${Grid} caption="Shards" rows=${shards.map(s => {
  const missing = Math.max(0, wanted - s.followers.length - (s.leader ? 1 : 0));
  const {text: trouble, catching_up: catchingUp} = troubles.find(t => s.shard.endsWith('.' + t.shard)) ?? {};
  return {...s, missing, trouble, catchingUp, mark: !s.leader ? 'dead' : missing ? 'troubled' : ''};
})} columns=${[
  {name: 'shard', label: 'Shard', show: s => html`<a href=${linkTo(table, s.shard)}>${nameOf(table, s.shard)}</a>`}, {name: 'slots', label: 'Slots', show: s => html`<code>${s.slots}</code>`},
  {name: 'bytes', label: 'Size', number: true, show: s => bytes(s.bytes)},
  {name: 'leader', label: 'Leader', wide: true, show: s => s.leader || html`<strong class="critical">none</strong>`},
  {name: 'followers', label: 'Followers', wide: true, show: s => html`${s.followers.join(', ')} ${s.missing > 0 && html`<strong class="critical">${plural(s.missing, 'replica')} ${s.catchingUp ? 'not ready' : 'missing'}</strong>`}
    ${s.trouble && html`<span class="block trouble">${s.trouble}</span>`}`},
  {name: 'state', label: 'State', show: s => stateInWords(s.state)}, ...more]} />`;
