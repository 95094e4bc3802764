// Shows how a program does what the page has just done.
import {html, useState} from './lib/preact.js';
import {Tabs} from './parts.js';

// Code shows an action, which maps languages to code, after the code that connects to the table.
export function Code({action, table, model, cluster}) {
  const [wanted, setLanguage] = useState('Shell');
  const name = JSON.stringify(table);
  const opening = {
    Shell: `use ${name}`,
    ...model.open({
      table: name,
      metas: cluster.metas.map(m => `"${m.address}"`).join(', '),
      node: cluster.nodes.find(n => n.state === 'alive')?.address ?? 'HOST:PORT',
      secured: !!cluster.user,
    }),
  };
  const languages = Object.keys(action).filter(language => language in opening);
  const language = languages.includes(wanted) ? wanted : 'Shell';
  return html`<section class="card code">
    <div class="heading"><h2>Equivalent code</h2>
      <${Tabs} label="Language" names=${languages} chosen=${language} choose=${setLanguage} /></div>
    <pre tabindex="0">${opening[language] + '\n' + action[language]}</pre></section>`;
}

// SearchCode shows the shell command of a search.
export const SearchCode = ({table, line}) => html`<details class="code search-code">
  <summary>This search in the shell</summary>
  <pre tabindex="0">${`use ${JSON.stringify(table)}\n${line}`}</pre></details>`;
