// Signs that a cluster is under strain although it is still serving: lagging replicas, overload and slowed
// writes.
import {html} from './lib/preact.js';
import {count, plural} from './format.js';

const sum = (rows, name) => rows.reduce((all, r) => all + (r[name] ?? 0), 0);

// strainOf returns a short label for each load problem of a node or a table.
export const strainOf = x => [
  x.overload_per_sec > 0 && 'overloaded',
  x.catching_up > 0 && `${plural(x.catching_up, 'replica')} catching up`,
  x.slowed_replicas > 0 && 'writes slowed',
  x.delayed_per_sec + x.rejected_per_sec > 0 && 'throttled',
].filter(Boolean);

export const Strains = ({of}) => strainOf(of).map(text => html`<strong class="warning block">${text}</strong>`);

// Vitals summarises replica lag, overload and slowed writes for the whole cluster. If some nodes are not
// responding, it says that the results cover only the others.
export function Vitals({nodes, tables}) {
  const lagging = sum(tables, 'catching_up'), lacking = sum(tables, 'shards') - sum(tables, 'whole');
  const overloaded = tables.filter(t => t.overload_per_sec > 0), slowed = nodes.filter(n => n.slowed_replicas > 0);
  const where = nodes.every(n => n.state === 'alive') ? '' : ' on the responding nodes';
  const vitals = [
    ['#/tables', 'All replicas have caught up', lagging > 0 ? `${plural(lagging, 'replica')} catching up` : lacking > 0 && `${plural(lacking, 'shard')} with missing replicas`],
    ['#/tables', 'No overload' + where, overloaded.length > 0 &&
      `Overload: ${count(sum(overloaded, 'overload_per_sec'))} requests/s rejected in ${overloaded.length === 1 ? overloaded[0].name : plural(overloaded.length, 'table')}`],
    ['#/nodes', 'Compactions are keeping up' + where, slowed.length > 0 && `Writes are slowed on ${plural(slowed.length, 'node')}`],
  ];
  return html`<ul class="vitals" aria-label="Strain">${vitals.map(([page, well, trouble]) => html`<li class=${trouble ? 'warning' : ''}>
    <span class="sign" aria-hidden="true">${trouble ? '!' : '✓'}</span>${trouble ? html`<a href=${page}>${trouble}</a>` : well}</li>`)}</ul>`;
}
