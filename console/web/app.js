// The frame around the pages.
import {html, render, useEffect, useState} from './lib/preact.js';
import {get, logout, usePoll} from './api.js';
import {Login} from './login.js';
import {Dialogs, Loading, Problem} from './parts.js';
import {addressNow} from './address.js';
import {Cluster, NodeList, TableList} from './cluster.js';
import {Events} from './events.js';
import {Changes} from './changes.js';
import {Heat} from './heat.js';
import {Table, Create} from './table.js';
import {Data} from './data.js';
import {Queries} from './queries.js';
import {Slow} from './slow.js';
import {Shell} from './shell.js';
import {Node} from './node.js';
import {Copies} from './copies.js';

const pages = {
  '': {title: 'Cluster', page: Cluster},
  nodes: {title: 'Nodes', page: NodeList},
  tables: {title: 'Tables', page: TableList},
  events: {title: 'Events', page: Events},
  heat: {title: 'Heat map', page: Heat},
  data: {title: 'Data', page: Data},
  changes: {title: 'Changes', page: Changes},
  queries: {title: 'Queries', page: Queries},
  slow: {title: 'Slow requests', page: Slow},
  backups: {title: 'Backups', page: Copies},
  shell: {title: 'Shell', page: Shell},
  table: {title: 'Table', page: Table, of: 'tables'},
  node: {title: 'Node', page: Node, of: 'nodes'},
  create: {title: 'New table', page: Create, of: 'tables'},
};

function App() {
  // Each visit loads its page anew: a page may have changed the address since the last one.
  const [{place: [name, ...rest], query, visit}, setAddress] = useState({...addressNow(), visit: 0});
  const {data: cluster, error, status, refresh} = usePoll(() => get('cluster'), 3);
  useEffect(() => {
    const moved = () => { setAddress(old => ({...addressNow(), visit: old.visit + 1})); scrollTo(0, 0); };
    addEventListener('hashchange', moved);
    return () => removeEventListener('hashchange', moved);
  }, []);
  const chosen = pages[name] || pages[''];
  const state = error ? 'critical' : cluster && cluster.state !== 'limited' ? cluster.state : '';
  useEffect(() => {
    document.title = `${state && state !== 'well' ? '⚠ ' : ''}${rest[0] || chosen.title} · Arion`;
  }, [state, chosen, rest[0]]);
  // Without the meta servers nobody knows which tables there are.
  const Page = cluster && !cluster.known && chosen.page !== Shell ? Cluster : chosen.page;
  if (status === 401) return html`<${Login} done=${refresh} />`;
  return html`
    <header>
      <a class="brand" href="#/"><img src="icon.svg" alt="" width="24" height="24" /> Arion</a>
      <nav aria-label="Pages">${Object.entries(pages).filter(([, p]) => p.of === undefined).map(([key, p]) => html`
        <a href=${'#/' + key} aria-current=${p === chosen || chosen.of === key ? 'page' : undefined}>${p.title}${
          key === '' && state && state !== 'well' ? html`<span class=${'dot ' + state}><span class="unseen"> (${state})</span></span>` : ''}</a>`)}</nav>
      ${cluster && cluster.user && html`<span class="user">${cluster.user === 'a token' ? 'Logged in with a token' : cluster.user} <button class="link" onClick=${() => logout().finally(refresh)}>Log out</button></span>`}
    </header>
    <main id="main">
      ${cluster && error && html`<${Problem} text=${'Not up to date: ' + error} />`}
      ${cluster ? html`<${Page} key=${visit} cluster=${cluster} place=${rest} query=${query} />` : html`<${Loading} error=${error} />`}
    </main>
    <div><${Dialogs} /></div>`; // without a parent of its own, each poll would reinsert an open dialog and end its modality
}

render(html`<${App} />`, document.body);
