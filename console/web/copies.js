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
  // A user who may not see the backups or duplications cannot conclude that there are none.
  const unknown = t => plans.refused || duplications.refused || t.unexamined;
  const worstLoss = t => unknown(t) ? 'unknown' : html`<strong class="critical">everything</strong>`;
  return html`<h1>Backups and duplications</h1>
    <section><h2>If this cluster were lost now</h2>
      <${Grid} caption="What would be lost" search="name" empty="There are no tables yet." rows=${tables.map(t => lossOf(t, duplications.rows))} columns=${[
        {name: 'name', label: 'Table', show: t => html`<a href=${'#/table/' + encodeURIComponent(t.name)}>${t.name}</a>`},
        {name: 'seconds', label: 'You would lose', wide: true, show: t => (t.by ? `the writes of the last ${duration(t.seconds)}` : worstLoss(t))},
        {name: 'by', label: 'Protected by', wide: true, show: t => t.by || (unknown(t) ? 'unknown' : 'neither a backup nor a duplication')},
      ]} />
      <p class="quiet">This takes into account the newest backup of each table whose files are all present, change archives, and duplications that have finished their initial copy. It assumes that they are stored outside the cluster.</p></section>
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

// lossOf finds the most recent backup or duplicate of a table, and returns its age in seconds and a
// description.
function lossOf(table, duplications) {
  const copies = duplications.filter(d => d.table === table.name && d.state === 'follows' && !d.trouble && d.behind_seconds !== null)
    .map(d => ({seconds: Math.max(1, d.behind_seconds), by: 'the cluster at ' + d.to}));
  const {backup} = table;
  if (backup) copies.push({seconds: backup.age_seconds, by: `the backups of plan ${backup.plan}${backup.archived ? ' and its change archive' : ''}`});
  const best = copies.sort((a, b) => a.seconds - b.seconds)[0] ?? {seconds: Infinity, mark: 'troubled'};
  return {name: table.name, unexamined: table.backup_unknown, ...best};
}
