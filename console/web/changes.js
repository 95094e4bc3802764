// The changes of a table, as they happen.
import {html, useRef, useState} from './lib/preact.js';
import {get} from './api.js';
import {usePoll} from './poll.js';
import {change, Grid, Loading, Problem, TableChoice} from './parts.js';
import {clock, hex, keyName, preview, rawOf} from './format.js';
import {Groups} from './groups.js';
import {readableTables, refusalOf} from './rights.js';

const kept = 200;

// disabled is the result of advance for a table without a change feed.
const disabled = Symbol('disabled');

export function Changes({cluster, place: [name]}) {
  const table = readableTables(cluster).find(t => !name || t.name === name);
  return html`<h1>Changes</h1>${table ? html`<${Feed} key=${table.id} table=${table} cluster=${cluster} />` : html`<p>Table not found, or not readable. <a href="#/tables">All tables</a></p>`}`;
}

function Feed({table, cluster}) {
  const feed = useRef({cursor: '', rows: [], seen: 0, gaps: false}).current;
  const [paused, setPaused] = useState(false);
  const {data, error, refresh} = usePoll(async () => paused || advance(feed, table), 0.2, [paused], {backoff: 0});
  const refusal = refusalOf(cluster, 'metadata', table);
  const keep = () => change(['envs', 'set', 'changes.keep', 3600], table.name).then(refresh);
  return html`
    <div class="choices"><${TableChoice} page="changes" tables=${readableTables(cluster)} name=${table.name} />
      ${!error && data !== disabled && html`<button onClick=${() => setPaused(!paused)}>${paused ? 'Resume' : 'Pause'}</button>
        <span class="quiet" role="status">${feed.gaps && 'Changes are arriving too fast to show them all, so this is a sample.'}</span>`}</div>
    <${Groups} table=${table} />
    ${data === disabled ? html`<div class="card"><p>This table has no change feed. Keeping changes uses disk space and makes writes slightly slower.</p>
        <p><button class="main" disabled=${refusal} title=${refusal} onClick=${keep}>Keep changes for an hour …</button></p></div>` :
      !data && !feed.seen ? html`<${Loading} error=${error} />` : html`<${Problem} text=${!data && error} />
      <${Grid} caption="Changes" fixed live search="name" empty="Waiting for the next change." rows=${feed.rows} columns=${[
        {name: 'written', label: 'Time', width: '7rem', show: r => clock(r.written)}, {name: 'change', label: 'Change', width: '7rem'},
        {name: 'name', label: 'Key', wide: true, show: r => html`<code>${r.name}</code>`}, {name: 'value', label: 'Value', wide: true, show: r => html`<code>${r.value}</code>`},
        {name: 'version', label: 'Version', width: '11rem', number: true}]} />`}`;
}

// advance adds what has happened since. A page that cannot keep up goes on from now, rather than fall behind.
async function advance(feed, table) {
  const from = feed.cursor;
  const answer = await get(`changes?table=${encodeURIComponent(table.name)}&cursor=${from}`).catch(e => {
    if (e.status === 410) return {changes: [], more: true};
    if (e.status === 409) return disabled;
    throw e;
  });
  if (answer === disabled) return new Promise(resolve => setTimeout(resolve, 1000, disabled)); // polls less often
  if (feed.cursor !== from) return true; // another call has brought the same
  feed.cursor = answer.more ? '' : answer.cursor;
  feed.gaps ||= answer.more;
  feed.rows = [...answer.changes.slice(-kept).map(c => ({...rowOf(c, table.model), key: ++feed.seen})).reverse(), ...feed.rows].slice(0, kept);
  return true;
}

function rowOf({change: c, key, bins}, model) {
  const parts = model === 'bins' ? [c.set, JSON.stringify(key) ?? hex(rawOf(c.hash_key), '')] : [c.hash_key, c.sort_key].map(keyName);
  const value = c.value ? preview(c.value) : JSON.stringify(bins ?? c.wipe) ?? '';
  return {written: c.written, change: c.change, version: c.version, name: parts.filter(Boolean).join(' : '), value: value.slice(0, 200)};
}
