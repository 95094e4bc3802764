// Lists the consumer groups of a table's change feed.
import {html} from './lib/preact.js';
import {run} from './api.js';
import {usePoll} from './poll.js';
import {Grid} from './parts.js';

export function Groups({table}) {
  const {data} = usePoll(() => run(['group', 'list'], table.name), 3);
  if (!data?.rows.length) return null;
  return html`<h2>Consumer groups</h2>
    <${Grid} caption="Consumer groups" rows=${data.rows.map(g => ({...g, key: g.group}))} columns=${[
      {name: 'group', label: 'Group'}, {name: 'state', label: 'State'}, {name: 'workers', label: 'Workers', number: true},
      {name: 'lag_seconds', label: 'Lag', number: true, show: g => `${g.lag_seconds} s`}, {name: 'failure', label: 'Failure', wide: true}]} />
    <h2>Latest changes</h2>`;
}
