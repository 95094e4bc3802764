// The frame around the pages. The address says which page is shown: #/table/users.
import {html, render, useEffect, useState} from './lib/preact.js';
import {get, logout, usePoll} from './api.js';
import {Login} from './login.js';
import {Dialogs, Loading, Problem} from './parts.js';
import {Cluster} from './cluster.js';
import {Events} from './events.js';
import {Changes} from './changes.js';
import {Heat} from './heat.js';
import {Table, Create} from './table.js';
import {Data} from './data.js';
import {Slow} from './slow.js';
import {Shell} from './shell.js';
import {Node} from './node.js';
import {Copies} from './copies.js';

const pages = {
  '': {title: 'Cluster', page: Cluster},
  events: {title: 'Events', page: Events},
  heat: {title: 'Heat map', page: Heat},
  data: {title: 'Data', page: Data},
  changes: {title: 'Changes', page: Changes},
  slow: {title: 'Slow requests', page: Slow},
  backups: {title: 'Backups', page: Copies},
  shell: {title: 'Shell', page: Shell},
  table: {title: 'Table', page: Table, of: ''},
  node: {title: 'Node', page: Node, of: ''},
  create: {title: 'New table', page: Create, of: ''},
};

const placeNow = () => location.hash.replace(/^#\/?/, '').split('/').map(decodeURIComponent);

function App() {
  const [[name, ...rest], setPlace] = useState(placeNow());
  const {data: cluster, error, status, refresh} = usePoll(() => get('cluster'), 3);
  useEffect(() => {
    const moved = () => { setPlace(placeNow()); scrollTo(0, 0); };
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
      ${cluster ? html`<${Page} key=${name + '/' + rest.join('/')} cluster=${cluster} place=${rest} />` : html`<${Loading} error=${error} />`}
    </main>
    <${Dialogs} />`;
}

render(html`<${App} />`, document.body);
