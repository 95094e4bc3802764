// The timeline: who failed, what moved and why, who changed what.
import {html, useEffect, useState} from './lib/preact.js';
import {run, serverNow} from './api.js';
import {usePoll} from './poll.js';
import {addressOf} from './address.js';
import {Loading, Tabs} from './parts.js';
import {clock, day} from './format.js';

const kinds = {All: '', Nodes: 'node', Disks: 'disk', Leaders: 'leader', Shards: 'shard', Tables: 'table', Settings: 'setting', Access: 'access'};

export function Events({cluster, place: [subject = ''], query}) {
  const [kind, setKind] = useState(Object.keys(kinds).find(k => kinds[k] === query.get('kind')) ?? 'All');
  const [wanted, setWanted] = useState(subject);
  // Typing is no step for the browser's Back button, so it replaces the address.
  useEffect(() => {
    history.replaceState(history.state, '', addressOf(['events', wanted], kinds[kind] ? [['kind', kinds[kind]]] : []));
  }, [wanted, kind]);
  const {data, error} = usePoll(() => run(['cluster', 'events', '-n', 0]), 3);
  const text = cluster.nodes.find(n => n.address === wanted)?.name ?? wanted; // events have the names of nodes
  const fits = e => e.kind.startsWith(kinds[kind]) && `${e.subject} ${e.event} ${e.by}`.toLowerCase().includes(text.toLowerCase());
  return html`<h1>Events</h1>
    <div class="choices">
      <input type="search" aria-label="Search events" placeholder="Node, table, user …" value=${wanted} onInput=${e => setWanted(e.target.value)} />
      <${Tabs} label="Kind of events" names=${Object.keys(kinds)} chosen=${kind} choose=${setKind} />
    </div>
    <div class="card">${data ? html`<${Timeline} events=${data.rows.filter(fits)} />` : html`<${Loading} error=${error} />`}</div>`;
}

// Latest is a card of fixed height, so that new events move nothing below it.
export function Latest({subject = ''}) {
  const {data, error} = usePoll(() => run(['cluster', 'events', '-n', 12, '--literal', subject]), 3);
  return html`<div class="card">
    <div class="heading"><h3>Latest events</h3><a href=${'#/events/' + encodeURIComponent(subject)}>All events</a></div>
    <div class="window" tabindex="0" role="group" aria-label="Latest events">${data ? html`<${Timeline} events=${data.rows} />` : html`<${Loading} error=${error} />`}</div>
  </div>`;
}

function Timeline({events}) {
  if (events.length === 0) return html`<p class="quiet">No events.</p>`;
  const dayBefore = i => day(i === 0 ? serverNow() : events[i - 1].time);
  return html`<ol class="timeline">${events.map((e, i) => html`
    ${day(e.time) !== dayBefore(i) && html`<li class="day">${day(e.time)}</li>`}
    <li class=${e.level}><time datetime=${e.time}>${clock(e.time)}</time>
      <p>${e.level === 'warning' && html`<span class="unseen">Warning: </span>`}<strong>${e.subject}</strong> ${e.event}${e.by && html` <span class="quiet">by ${e.by}</span>`}</p></li>`)}</ol>`;
}
