// The page for backups and duplications. It shows how much of each table would be lost if the cluster were
// lost now.
import {html} from './lib/preact.js';
import {run} from './api.js';
import {usePoll} from './poll.js';
import {Grid, Loading, Problem} from './parts.js';
import {bytes, clock, day, duration, stateInWords} from './format.js';

export function Copies({cluster: {tables}}) {
  const {data, error} = usePoll(async () => {
    const [plans, duplications] = await Promise.all([run(['backup', 'plans']).catch(refused), run(['dup', 'ls']).catch(refused)]);
    return {plans, duplications};
  }, 10);
  if (!data) return html`<h1>Backups and duplications</h1><${Loading} error=${error} />`;
  const {plans, duplications} = data;
  return html`<h1>Backups and duplications</h1>
    <section><h2>If this cluster were lost now</h2>
      <${Grid} caption="What would be lost" search="name" empty="There are no tables yet." rows=${tables.map(protectionRow)} columns=${[
        {name: 'name', label: 'Table', show: t => html`<a href=${'#/table/' + encodeURIComponent(t.name)}>${t.name}</a>`},
        {name: 'seconds', label: 'You would lose', wide: true, show: t => (t.state === 'unprotected' ? html`<strong class="critical">${t.loss}</strong>` : t.loss)},
        {name: 'copies', label: 'Copies', wide: true},
      ]} />
      <p class="quiet">The meta leader works this out from what each backup location and each receiving cluster holds. It assumes that the locations are outside the cluster.</p></section>
    <section><h2>Backup plans</h2><${Problem} text=${plans.refused} />
      <${Grid} caption="Backup plans" empty=${plans.refused ? 'The backup plans are not known.' : 'There are no backup plans. To add one, run backup create in the shell.'} rows=${plans.rows} columns=${[
        {name: 'plan', label: 'Plan'}, {name: 'to', label: 'Location', wide: true}, {name: 'tables', label: 'Tables'}, {name: 'every', label: 'Every', show: p => p.every ?? 'once'},
        {name: 'ended', label: 'Last run', wide: true, show: p => (p.ended ? `${day(p.ended)}, ${clock(p.ended)}` : 'never')},
        {name: 'bytes', label: 'Size', number: true, show: p => bytes(p.bytes)}, {name: 'state', label: 'State', wide: true, show: p => stateInWords(p.state)},
      ]} /></section>
    <section><h2>Duplications</h2><${Problem} text=${duplications.refused} />
      <${Grid} caption="Duplications" empty="No tables are duplicated. To start a duplication, run dup add in the shell." rows=${duplications.rows.map(d => ({...d, key: d.table + d.to + d.as}))} columns=${[
        {name: 'table', label: 'Table'}, {name: 'to', label: 'To', wide: true}, {name: 'as', label: 'Remote table'}, {name: 'state', label: 'State', show: d => stateInWords(d.state)},
        {name: 'behind_seconds', label: 'Behind', number: true, show: d => (d.behind_seconds === null ? '–' : duration(d.behind_seconds))},
        {name: 'trouble', label: 'Problem', wide: true},
      ]} /></section>`;
}

const refused = error => ({rows: [], refused: error.message});

// protectionRow lays out the protection that the meta leader has computed for a table.
function protectionRow({name, protection: p}) {
  const copies = [...new Set([...p.copies.map(c => c.text), p.unknown])].filter(Boolean).join('; ');
  return {name, state: p.state, loss: p.loss, seconds: p.at_risk_seconds ?? Infinity, copies: copies || 'none', mark: p.state === 'protected' ? undefined : 'troubled'};
}
