// The notice above a page whose data is no longer current.
import {html} from './lib/preact.js';
import {clock} from './format.js';

const mostLinks = 6;

// Outdated gives the reason, and links to the same page on other servers.
export function Outdated({reason, cluster: {at, metas, nodes}}) {
  const servers = [...metas.filter(m => !m.error), ...nodes.filter(n => n.state === 'alive')].map(s => s.address);
  const others = servers.filter(address => address !== location.host).slice(0, mostLinks);
  const link = address => html` <a href=${`//${address}${location.pathname}${location.hash}`}>${address}</a>`;
  return html`<div class="problem notice" role="alert">
    <p><strong>Not up to date:</strong> ${reason}. The state of the cluster was last read at ${clock(at)}.</p>
    ${others.length > 0 && html`<p>Open this page on another server:${others.map(link)}</p>`}</div>`;
}
