// Browse the records of a table, look at one, and edit it.
import {html, useEffect, useRef, useState} from './lib/preact.js';
import {addressOf, keyFromText, keyToText, remember} from './address.js';
import {run, runLine} from './api.js';
import {agree, Loading, Problem, TableChoice, Tabs} from './parts.js';
import {bytesOf, clock, day, estimate, hex, parseExactly, plural, rawOf, textOf} from './format.js';
import {Documents, mostlyDocuments} from './documents.js';
import {Groups, Sequence, Tree} from './listing.js';
import {models} from './models.js';

const page = 50;

export function Data({cluster, place: [name], query}) {
  const table = cluster.tables.find(t => !name || t.name === name);
  return html`<h1>Data ${table?.estimated_records > 0 && html`<small>records in ${table.name}: ${estimate(table.estimated_records, table.model)}</small>`}</h1>${table ? html`<${Records} key=${table.id} table=${table.name} model=${models[table.model]} keyOrder=${table.key_order} cluster=${cluster} query=${query} />` :
    html`<p>Table not found. <a href="#/create">Create one</a></p>`}`;
}

// find gives a page more than was found before: from the cursor where the model has one, else by a longer scan.
async function find(table, model, before) {
  const {filter, cursor, rows = []} = before;
  const limit = cursor ? page : rows.length + page;
  const line = model.lookup?.(filter) || `${model.scan(filter)} --limit ${limit}${cursor ? ' --cursor ' + cursor : ''}`;
  const result = await runLine(line, table).catch(e => {
    if (e.status !== 413 || model !== models.records) throw e;
    return runLine(line + ' --no_value', table);
  });
  const found = (result.rows ?? []).map(model.record);
  return {filter, cursor: result.cursor, rows: cursor ? [...rows, ...found] : found, more: !(result.completed ?? found.length < limit)};
}

const Fields = ({labels, values, set, placeholder, choices, examples}) => labels.map((label, i) => choices?.[label] ? html`
  <label>${label} <select value=${values[i]} onChange=${e => set(values.with(i, e.target.value))}>
    ${[...choices[label]].map(([value, text]) => html`<option value=${value}>${text}</option>`)}</select></label>` : html`
  <label class=${examples?.[label] && 'long'}>${label} <input placeholder=${examples?.[label] ?? placeholder} spellcheck="false" value=${values[i]} onInput=${e => set(values.with(i, e.target.value))} /></label>`);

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

function Records({table, model, keyOrder, cluster, query}) {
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
  const search = before => {
    const number = ++searches.current;
    const isLatest = () => number === searches.current; // a slow search may end after the one that replaced it
    setProblem('');
    find(table, model, before).then(result => isLatest() && setFound(result), e => isLatest() && setProblem(e.message));
  };
  useEffect(() => search({filter}), []);
  const choose = (r, searched = found?.filter ?? filter) => {
    setChosen(r);
    setDone(r?.key && model.get(r.key));
    remember(addressOf(['data', table], queryOf(model, searched, r)));
  };
  const narrow = narrower => { setFilter(narrower); choose(null, narrower); search({filter: narrower}); };
  const written = action => { narrow(filter); setDone(action); };

  return html`
    <form class="choices stacked" onSubmit=${e => { e.preventDefault(); narrow(filter); }}>
      <${TableChoice} page="data" tables=${cluster.tables} name=${table} />
      <${Fields} labels=${model.filters} values=${filter} set=${setFilter} choices=${choices} examples=${model.examples} placeholder="any" />
      <button class="main">Search</button>
      <button type="button" disabled=${cluster.may_change} title=${cluster.may_change} onClick=${() => choose({})}>New record</button>
    </form>
    <${Problem} text=${problem} />
    ${!found ? !problem && html`<${Loading} />` : html`<div class=${inColumns && !chosen && !done ? '' : 'split'}>
      <div>
        ${documents && html`<div class="choices"><${Tabs} label="Show documents as" names=${['Columns', 'List']} chosen=${layout} choose=${setLayout} /></div>`}
        <${inColumns ? Documents : List} rows=${found.rows} model=${model} keyOrder=${keyOrder} chosen=${chosen} choose=${choose} narrow=${narrow} />
        ${found.more && html`<button onClick=${() => search(found)}>More</button> `}
        <span class="quiet">${found.rows.length ? plural(found.rows.length, 'record') : 'No records found.'}${found.more && (keyOrder === 'hierarchical' ? ' so far; keys with more slashes come later' : ' so far')}${byIndex && found.rows.length > 0 && `, in the order of ${byIndex}`}</span>
      </div>
      <div class="side">
        ${chosen && html`<${Record} key=${chosen} table=${table} model=${model} chosen=${chosen} refusal=${cluster.may_change} written=${written} />`}
        ${done && html`<${Code} action=${done} table=${table} model=${model} cluster=${cluster} />`}
        ${!chosen && !done && !inColumns && found.rows.length > 0 && html`<p class="hint">Select a record to view and edit it.</p>`}
      </div></div>`}`;
}

// Record shows one record as it is now, not as it was when it was listed.
function Record({chosen, ...rest}) {
  const [old, setOld] = useState(null);
  const [problem, setProblem] = useState('');
  useEffect(() => {
    document.querySelector('.record').scrollIntoView({block: 'nearest'}); // on a phone it is above the list
    if (!chosen.key) return;
    runLine(rest.model.get(chosen.key).Shell, rest.table).then(got => {
      if (!got.rows?.length) throw new Error('The record has been deleted, or has expired.');
      const record = rest.model.record(got.rows[0]);
      setOld({...record, name: chosen.name ?? record.name});
    }).catch(e => setProblem(e.message));
  }, []);
  const unread = chosen.key && !old;
  return html`<aside class="card record" aria-label="Record" aria-busy=${!!unread && !problem}>${unread ? html`<${Loading} error=${problem} />` : html`<${Editor} old=${old} ...${rest} />`}</aside>`;
}

function Editor({table, model, old, refusal, written}) {
  const raw = old ? rawOf(old.value) : new Uint8Array();
  const forms = model.forms.filter(f => !old || fits[f](raw));
  const [form, setForm] = useState(old && forms.includes('json') ? 'json' : forms[0]);
  const [edited, setEdited] = useState(null);
  const [life, setLife] = useState(null);
  const [typed, setTyped] = useState(model.keys.map(() => ''));
  const [problem, setProblem] = useState('');
  const left = () => (old?.expires ? String(Math.max(1, Math.round((new Date(old.expires) - Date.now()) / 1000))) : '');
  const key = old ? old.key : typed.map(bytesOf), name = (old ? old.name : typed).join(' : ');

  const write = (plan, action) => agree({...plan, detail: old && html`<p>The change is applied only if nobody else has changed the record since you opened it.</p>`}, async () => {
    if ((await runLine(action.Shell, table)).ok) return true;
    throw new Error(old ? 'Somebody else has changed the record since you opened it: open it again.' : 'A record with this key already exists: search for it to edit it.');
  }).then(ok => ok && written(action));
  const save = () => {
    setProblem('');
    try {
      if (!/^\d*$/.test(life ?? '')) throw new Error('The TTL must be a whole number of seconds.');
      const ttl = Number(life ?? left());
      const radius = old && model.caution || (ttl ? `The record will expire after ${ttl} seconds.` : 'The record will have no TTL of its own.');
      write({would: `${old ? 'replace the value of' : 'write a new record'} ${name}`, radius}, model.put(key, old, edited === null ? raw : read(edited, form), ttl));
    } catch (e) {
      setProblem(e.message);
    }
  };
  const untouched = old && edited === null && life === null;

  return html`
    ${old ? html`<h2><code>${name}</code></h2>
      <p class="quiet">${model.version} ${JSON.stringify(old.version)} · ${plural(raw.length, 'byte')}${old.written && ` · written ${day(old.written)}, ${clock(old.written)}`}${old.ephemeral && ' · deleted when its session ends'}</p>` :
      html`<${Fields} labels=${model.keys} values=${typed} set=${setTyped} />`}
    <${Tabs} label="Show the value as" names=${forms} chosen=${form} choose=${setForm} disabled=${old && edited !== null} />
    <textarea aria-label="Value" rows="10" spellcheck="false" readOnly=${!!refusal} value=${edited ?? (old ? show(raw, form) : '')} onInput=${e => setEdited(e.target.value)}></textarea>
    ${model.expires && html`<label>TTL in seconds <input inputmode="numeric" placeholder="none" readOnly=${!!refusal} value=${life ?? left()} onInput=${e => setLife(e.target.value)} /></label>`}
    <${Problem} text=${problem} />
    ${refusal ? html`<p class="quiet">${refusal}</p>` : html`<p class="buttons">
      ${old && html`<button class="danger" onClick=${() => write({would: `delete ${name}`, radius: 'This cannot be undone.'}, model.del(key, old))}>Delete</button>
        <button disabled=${untouched} onClick=${() => { setEdited(null); setLife(null); }}>Undo</button>`}
      <button class="main" disabled=${untouched} onClick=${save}>Save</button></p>`}`;
}

// fits tells which forms give a value back unharmed. A text field turns CR into LF.
const fits = {
  text: raw => { try { return !/[\u0000-\u0008\u000b-\u001f]/.test(textOf(raw)); } catch { return false; } },
  json: raw => { try { return typeof JSON.parse(textOf(raw)) === 'object'; } catch { return false; } },
  hex: () => true,
};

// show writes a value in a form, and read takes it back.
function show(raw, form) {
  if (form === 'hex') return hex(raw).replace(/(.{48})/g, '$1\n');
  return form === 'json' ? JSON.stringify(parseExactly(textOf(raw)), null, 2) : textOf(raw);
}

function read(text, form) {
  if (form === 'text') return bytesOf(text);
  if (form === 'json') {
    if (!JSON.rawJSON) throw new Error('This browser would round large numbers in JSON: edit the value as text, or use a newer browser.');
    return bytesOf(JSON.stringify(parseExactly(text)));
  }
  const digits = text.replace(/\s/g, '');
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) throw new Error('Hex values need two digits (0 to f) for each byte.');
  return Uint8Array.from(digits.match(/../g) || [], d => parseInt(d, 16));
}

// Code is how a program does what the page has just done.
function Code({action, table, model, cluster}) {
  const [wanted, setLanguage] = useState('Shell');
  const language = wanted in action ? wanted : 'Shell';
  const name = JSON.stringify(table), metas = cluster.metas.map(m => `"${m.address}"`).join(', ');
  const node = cluster.nodes.find(n => n.state === 'alive')?.address ?? 'HOST:PORT';
  const opening = {Shell: `use ${name}`, ...model.open(name, metas, node)};
  return html`<section class="card code">
    <div class="heading"><h2>Equivalent code</h2><${Tabs} label="Language" names=${Object.keys(action)} chosen=${language} choose=${setLanguage} /></div>
    <pre tabindex="0">${opening[language] + '\n' + action[language]}</pre></section>`;
}
