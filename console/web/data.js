// The page for searching and browsing the records of a table.
import {html, useEffect, useRef, useState} from './lib/preact.js';
import {addressOf, keyFromText, keyToText, remember} from './address.js';
import {run, runLine} from './api.js';
import {Code, SearchCode} from './code.js';
import {Record} from './editor.js';
import {Fields, Loading, Problem, TableChoice, Tabs} from './parts.js';
import {estimate, plural} from './format.js';
import {Documents, mostlyDocuments} from './documents.js';
import {Groups, Sequence, Tree} from './listing.js';
import {models} from './models.js';
import {readableTables, refusalOf} from './rights.js';
import {leaving} from './unsaved.js';

const page = 50;

export function Data({cluster, place: [name], query}) {
  const table = readableTables(cluster).find(t => !name || t.name === name);
  if (!table) return html`<h1>Data</h1><p>Table not found, or not readable. <a href="#/tables">All tables</a></p>`;
  const size = estimate(table.estimated_records, table.model);
  return html`<h1>Data ${table.estimated_records > 0 && html`<small>records in ${table.name}: ${size}</small>`}</h1>
    <${Records} key=${table.id} table=${table.name} model=${models[table.model]} keyOrder=${table.key_order}
      refusal=${refusalOf(cluster, 'write', table)} cluster=${cluster} query=${query} />`;
}

// find returns count more records than were found before: from the cursor if the model has one, else by a longer scan.
async function find(table, model, before, count = page) {
  const {filter, cursor, rows = []} = before;
  const limit = cursor ? count : rows.length + count;
  const lookup = model.lookup?.(filter), search = lookup || model.scan(filter);
  const line = lookup || `${search} --limit ${limit}${cursor ? ' --cursor ' + cursor : ''}`;
  const result = await runLine(line, table).catch(e => {
    if (e.status !== 413 || model !== models.records) throw e;
    return runLine(line + ' --no_value', table);
  });
  const found = (result.rows ?? []).map(model.record);
  const more = !(result.completed ?? found.length < limit);
  const warnings = (cursor ? before.warnings : result.warnings) ?? []; // only the first page is checked
  return {filter, search, warnings, cursor: result.cursor, rows: cursor ? [...rows, ...found] : found, more};
}

// In an address, a filter is named by its label, and each part of the open record's key is a parameter key.
const parameterOf = label => label.toLowerCase().replaceAll(' ', '_');

const queryOf = (model, filter, record) => [
  ...model.filters.map((label, i) => [parameterOf(label), filter[i]]).filter(([, text]) => text),
  ...(record?.key ?? []).map(part => ['key', keyToText(part)]),
];

// linkedRecord is the record that an address opens, if it has a key that the model can have.
function linkedRecord(model, query) {
  const key = query.getAll('key').map(keyFromText);
  try {
    return key.length === model.keys.length && model.get(key) ? {key} : null;
  } catch {
    return null;
  }
}

// useIndexChoices gives the options of the field Index. The chosen one is among them even if the table lacks it, and a search then says so.
function useIndexChoices(table, model, chosen) {
  const [indexes, setIndexes] = useState([]);
  useEffect(() => {
    if (model.indexOf) run(['index', 'list'], table).then(listed => setIndexes(listed.rows ?? []), () => {}); // a search reports what is wrong with the table
  }, []);
  const choices = new Map([['', 'none: scan'], ...indexes.map(x => [x.index, `${x.index} (${x.paths})${x.state === 'building' ? ', being built' : ''}`])]);
  return chosen && !choices.has(chosen) ? choices.set(chosen, chosen) : choices;
}

function Records({table, model, keyOrder, refusal, cluster, query}) {
  const [filter, setFilter] = useState(model.filters.map(label => query.get(parameterOf(label)) ?? ''));
  const [found, setFound] = useState(null);
  const [problem, setProblem] = useState('');
  const [chosen, setChosen] = useState(() => linkedRecord(model, query));
  const [done, setDone] = useState(() => chosen && model.get(chosen.key)); // the last action, in each language
  const choices = {...model.choices, Index: useIndexChoices(table, model, model.indexOf?.(filter))};
  const byIndex = found && model.indexOf?.(found.filter);
  const [layout, setLayout] = useState('Columns');
  const documents = !!found && model === models.records && mostlyDocuments(found.rows);
  const inColumns = documents && layout === 'Columns';
  const List = byIndex ? Sequence : model.group ? Groups : Tree;
  const searches = useRef(0);
  const search = (before, count) => {
    const number = ++searches.current;
    const isLatest = () => number === searches.current; // a slow search may end after the one that replaced it
    setProblem('');
    find(table, model, before, count).then(result => isLatest() && setFound(result), e => {
      if (!isLatest()) return;
      setProblem(e.message);
      if (!before.rows) setFound(null); // the rows of another search must not appear under these filters
    });
  };
  useEffect(() => search({filter}), []);
  const open = (r, searched = found?.filter ?? filter) => {
    setChosen(r && {...r}); // a new object makes the editor read the record again
    setDone(r?.key && model.get(r.key));
    remember(addressOf(['data', table], queryOf(model, searched, r)));
  };
  const choose = r => leaving(() => open(r));
  const narrow = narrower => leaving(() => { setFilter(narrower); open(null, narrower); search({filter: narrower}); });
  const written = action => {
    open(null);
    setDone(action);
    search({filter: found.filter}, Math.ceil(found.rows.length / page) * page + (found.more ? 0 : page));
  };

  return html`
    <form class="choices stacked" onSubmit=${e => { e.preventDefault(); narrow(filter); }}>
      <${TableChoice} page="data" tables=${readableTables(cluster)} name=${table} />
      <${Fields} labels=${model.filters} values=${filter} set=${setFilter} choices=${choices} examples=${model.examples} placeholder="any" />
      <button class="main">Search</button>
      <button type="button" disabled=${refusal} title=${refusal} onClick=${() => choose({})}>New record</button>
    </form>
    <${Problem} text=${problem} />
    ${found?.warnings.map(text => html`<p role="status"><strong class="warning">Warning: ${text}</strong></p>`)}
    ${!found ? !problem && html`<${Loading} />` : html`<div class=${inColumns && !chosen && !done ? '' : 'split'}>
      <div>
        ${documents && html`<div class="choices"><${Tabs} label="Show documents as" names=${['Columns', 'List']} chosen=${layout} choose=${setLayout} /></div>`}
        <${inColumns ? Documents : List} rows=${found.rows} model=${model} keyOrder=${keyOrder} chosen=${chosen} choose=${choose} narrow=${narrow} />
        ${found.more && html`<button onClick=${() => search(found)}>More</button> `}
        <span class="quiet">${found.rows.length ? plural(found.rows.length, 'record') : 'No records found.'}${found.more && (keyOrder === 'hierarchical' ? ' so far; keys with more slashes come later' : ' so far')}${byIndex && found.rows.length > 0 && `, in the order of ${byIndex}`}</span>
        ${byIndex && html`<p class="quiet">Only records that are in the index ${byIndex} are listed. To include records
          that lack its fields, choose no index.</p>`}
        <${SearchCode} table=${table} line=${found.search} />
      </div>
      <div class="side">
        ${chosen && html`<${Record} key=${chosen} table=${table} model=${model} chosen=${chosen} refusal=${refusal} written=${written} />`}
        ${done && html`<${Code} action=${done} table=${table} model=${model} cluster=${cluster} />`}
        ${!chosen && !done && !inColumns && found.rows.length > 0 && html`<p class="hint">Select a record to view and edit it.</p>`}
      </div></div>`}`;
}
