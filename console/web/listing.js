// Components that list search results: grouped by hash key or set, in index order, or as a tree of keys.
// Their narrow callback starts a new search with different filters.
import {html} from './lib/preact.js';
import {secondsUntil} from './api.js';
import {duration, hex, keyName, plural, preview} from './format.js';

export const lifeOf = r => (r.expires ? `${duration(secondsUntil(r.expires))} left` : 'no TTL');

export const sameKey = (a, b) => !!b && a.every((part, i) => hex(part) === hex(b[i]));

const Row = ({record, name, life, chosen, choose}) => html`<li><button aria-pressed=${sameKey(record.key, chosen?.key)} onClick=${() => choose(record)}>
  ${life && html`<span class="life">${life}</span>`}<b>${name || '(empty)'}</b><small>${record.value ? preview(record.value) : ''}</small></button></li>`;

// Folder is a collapsible group of records. If the only callback is given, a button searches for just this
// group.
const Folder = ({name, count, only, label, children}) => html`<li><details open>
  <summary><b>${name}</b> <span class="quiet">${plural(count, 'record')} listed</span></summary>
  <ul>${children}</ul></details>${only && html`<button class="link only" aria-label=${`${label}: ${name}`} onClick=${only}>${label}</button>`}</li>`;

// Groups lists records grouped by the first part of their key.
export function Groups({rows, model, narrow, ...rest}) {
  const groups = new Map();
  for (const r of rows) groups.set(hex(r.key[0]), [...groups.get(hex(r.key[0])) ?? [], r]);
  return html`<ul class="records" aria-label="Records">${[...groups].map(([key, members]) => {
    const filter = model.group(members[0]), [name] = members[0].name;
    return html`<${Folder} key=${key} name=${name || '(empty)'} count=${members.length} label="Only this" only=${filter && (() => narrow(filter))}>
      ${members.map(r => html`<${Row} record=${r} name=${r.name[1]} life=${lifeOf(r)} ...${rest} />`)}<//>`;
  })}</ul>`;
}

// Sequence lists records in the order returned, without grouping, which would hide the order of an index.
export const Sequence = ({rows, chosen, choose}) => html`<ul class="records" aria-label="Records">${rows.map(r => html`
  <${Row} record=${r} name=${r.name.join(' : ')} life=${lifeOf(r)} chosen=${chosen} choose=${choose} />`)}</ul>`;

// maxDepth limits how deeply folders nest. The remainder of a longer path is shown as a single name.
const maxDepth = 8;

// Tree shows the keys of an ordered table as a tree, treating slashes as path separators.
export const Tree = props => html`<ul class="records" aria-label="Records"><${Branch} ...${props} prefix="" depth=${0} /></ul>`;

function Branch({rows, prefix, depth, ...rest}) {
  const {keyOrder, narrow, chosen, choose} = rest;
  const leaves = [], folders = new Map();
  for (const r of rows) {
    const [key] = r.name, slash = key.indexOf('/', prefix.length || 1); // a leading slash does not start a folder
    if (slash < 0 || depth === maxDepth) leaves.push(r);
    else folders.set(key.slice(0, slash + 1), [...folders.get(key.slice(0, slash + 1)) ?? [], r]);
  }
  // With hierarchical key order, the range covers only a folder's direct children. With natural order, it
  // covers all descendants.
  const rangeOf = path => [path, keyOrder === 'natural' ? path.slice(0, -1) + '0' : path + '/', ''];
  const nameOf = path => keyName({utf8: path.slice(prefix.length)});
  return [
    ...[...folders].map(([path, members]) => html`<${Folder} key=${path} name=${nameOf(path)} count=${members.length} label="List its keys" only=${() => narrow(rangeOf(path))}>
      <${Branch} ...${rest} rows=${members} prefix=${path} depth=${depth + 1} /><//>`),
    ...leaves.map(r => html`<${Row} record=${r} name=${nameOf(r.name[0])} life=${r.ephemeral && 'ephemeral'} chosen=${chosen} choose=${choose} />`),
  ];
}
