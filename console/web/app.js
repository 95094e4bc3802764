// The frame around the pages.
import {html, render, useEffect, useRef, useState} from './lib/preact.js';
import {get, logout} from './api.js';
import {useOutdated, usePoll} from './poll.js';
import {Login} from './login.js';
import {agree, Dialogs, Loading} from './parts.js';
import {Outdated} from './outdated.js';
import {may, mayCreate, readableTables} from './rights.js';
import {changeUser, noteLogin} from './session.js';
import {leaving} from './unsaved.js';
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

const mayList = cluster => may('list', cluster);
const mayControl = cluster => may('control', cluster);
const mayRead = cluster => may('read', cluster) || readableTables(cluster).length > 0;

// A page with the member allowed is offered only to users who pass that test. A page with forms stays open
// while the meta servers are unreachable, so that no input is lost.
const pages = {
  '': {title: 'Cluster', page: Cluster},
  nodes: {title: 'Nodes', page: NodeList, allowed: mayList},
  tables: {title: 'Tables', page: TableList},
  events: {title: 'Events', page: Events, allowed: mayList},
  heat: {title: 'Heat map', page: Heat, allowed: mayList},
  data: {title: 'Data', page: Data, allowed: mayRead, forms: true},
  changes: {title: 'Changes', page: Changes, allowed: mayRead},
  queries: {title: 'Queries', page: Queries, allowed: mayControl},
  slow: {title: 'Slow requests', page: Slow, allowed: mayControl},
  backups: {title: 'Backups', page: Copies, allowed: mayList},
  shell: {title: 'Shell', page: Shell},
  table: {title: 'Table', page: Table, of: 'tables', forms: true},
  node: {title: 'Node', page: Node, of: 'nodes', allowed: mayList},
  create: {title: 'New table', page: Create, of: 'tables', allowed: mayCreate, forms: true},
};

const Denied = () => html`<h1>Not available</h1>
  <p>You do not have the rights for this page. <a href="#/tables">Your tables</a></p>`;

async function readCluster() {
  const cluster = await get('cluster');
  if (cluster.login) noteLogin(cluster.login);
  return cluster;
}

const logOut = () => logout().then(changeUser, error => agree({problem: `You are still logged in: ${error.message}.`}));

function App() {
  // Each visit loads its page anew: a page may have changed the address since the last one.
  const [{place: [name, ...rest], query, visit}, setAddress] = useState({...addressNow(), visit: 0});
  const {data: latest, error, status, refresh} = usePoll(readCluster, 3);
  const chosen = pages[name] || pages[''];
  const known = useRef({});
  if (latest?.known) known.current = {cluster: latest, visit};
  const staysOpen = chosen.forms && !latest?.known && known.current.visit === visit;
  const cluster = staysOpen ? known.current.cluster : latest;
  const outdated = useOutdated() || (staysOpen && 'the meta servers are not responding');
  useEffect(() => {
    const show = () => { setAddress(old => ({...addressNow(), visit: old.visit + 1})); scrollTo(0, 0); };
    const moved = ({oldURL}) => leaving(show, () => history.pushState(history.state, '', oldURL));
    addEventListener('hashchange', moved);
    return () => removeEventListener('hashchange', moved);
  }, []);
  const state = error || (outdated && !document.hidden) ? 'critical' : cluster && cluster.state !== 'limited' ? cluster.state : '';
  useEffect(() => {
    if (document.body.hidden) return; // the login has ended, and the tab's history must not keep its titles
    document.title = `${state && state !== 'well' ? '⚠ ' : ''}${rest[0] || chosen.title} · Arion`;
  }, [state, chosen, rest[0]]);
  // Without the meta servers nobody knows which tables there are.
  const offered = page => !cluster || (page.allowed?.(cluster) ?? true);
  const Page = cluster && !cluster.known && chosen.page !== Shell ? Cluster : offered(chosen) ? chosen.page : Denied;
  if (status === 401) return html`<${Login} done=${refresh} />`;
  return html`
    <header>
      <a class="brand" href="#/"><img src="icon.svg" alt="" width="24" height="24" /> Arion</a>
      <nav aria-label="Pages">${Object.entries(pages).filter(([, p]) => p.of === undefined && offered(p)).map(([key, p]) => html`
        <a href=${'#/' + key} aria-current=${p === chosen || chosen.of === key ? 'page' : undefined}>${p.title}${
          key === '' && state && state !== 'well' ? html`<span class=${'dot ' + state}><span class="unseen"> (${state})</span></span>` : ''}</a>`)}</nav>
      ${cluster && cluster.user && html`<span class="user">${cluster.user === 'a token' ? 'Logged in with a token' : cluster.user} <button class="link" onClick=${logOut}>Log out</button></span>`}
    </header>
    <main id="main">
      <div>${cluster && outdated && html`<${Outdated} reason=${outdated} cluster=${cluster} />`}</div>
      <div class=${outdated ? 'outdated' : ''}>${!cluster ? html`<${Loading} error=${error} />` :
        html`<${Page} key=${visit} cluster=${cluster} outdated=${outdated} place=${rest} query=${query} />`}</div>
    </main>
    <div><${Dialogs} /></div>`; // without a parent of its own, each poll would reinsert an open dialog and end its modality
}

render(html`<${App} />`, document.body);
