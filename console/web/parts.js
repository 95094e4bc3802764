// What several pages are made of.
import {html, useState, useEffect, useRef} from './lib/preact.js';
import {execute, resultOf} from './api.js';

// Grid is a table that can be sorted and searched, and shows the first rows of many. On a
// phone each row becomes a card. A column is {name, label, number, show, sort}: show gives
// the cell of a row, and sort what to order it by. In a fixed grid contents do not decide the widths;
// a live one has its search field before it has many rows.
export function Grid({caption, columns, rows, search, order, empty, fixed, live, first = 25}) {
  const [by, setBy] = useState(order || '');
  const [wanted, setWanted] = useState('');
  const [all, setAll] = useState(false);
  const column = columns.find(c => c.name === by.replace('-', ''));
  let shown = rows;
  if (wanted) shown = shown.filter(r => String(r[search]).toLowerCase().includes(wanted.toLowerCase()));
  if (column) {
    const value = r => (column.sort || (x => x[column.name]))(r) ?? -Infinity;
    const sign = by[0] === '-' ? -1 : 1;
    shown = [...shown].sort((a, b) => sign * (value(a) > value(b) ? 1 : value(a) < value(b) ? -1 : 0));
  }
  const cut = all || shown.length <= first + 5 ? shown : shown.slice(0, first);
  const turn = c => setBy(by === c.name ? '-' + c.name : by === '-' + c.name ? c.name : (c.number ? '-' : '') + c.name);
  return html`
    ${search && (live || rows.length > 10) && html`<input class="search" type="search" placeholder=${`Search ${rows.length} rows`} aria-label=${'Search ' + caption}
        value=${wanted} onInput=${e => setWanted(e.target.value)} />`}
    <div class="scroll"><table class=${fixed ? 'grid fixed' : 'grid'}>
      <caption class="unseen">${caption}</caption>
      <thead><tr>${columns.map(c => html`<th class=${c.number ? 'number' : ''} scope="col" style=${{width: c.width}}
          aria-sort=${by === c.name ? 'ascending' : by === '-' + c.name ? 'descending' : 'none'}>${c.label ?
            html`<button onClick=${() => turn(c)}>${c.label}</button>` : html`<span class="unseen">Action</span>`}</th>`)}</tr></thead>
      <tbody>${cut.map(r => html`<tr key=${r.key || r[columns[0].name]} class=${r.mark || ''}>${columns.map(c => html`
          <td class=${c.number ? 'number' : c.wide ? 'wide' : ''} data-label=${c.label}>${c.show ? c.show(r) : r[c.name]}</td>`)}</tr>`)}
      ${shown.length === 0 && html`<tr><td colspan=${columns.length} class="quiet">${wanted ? 'Nothing matches.' : empty || 'Nothing to show.'}</td></tr>`}</tbody>
    </table></div>
    ${cut.length < shown.length && html`<button class="link" onClick=${() => setAll(true)}>Show all ${shown.length}</button>`}`;
}

export const Tabs = ({label, names, chosen, choose, disabled}) => html`<div class="tabs" role="group" aria-label=${label}>${names.map(name => html`
  <button type="button" key=${name} aria-pressed=${name === chosen} disabled=${disabled} onClick=${() => choose(name)}>${name}</button>`)}</div>`;

// Fields shows an input, or a list of choices, for each label.
export const Fields = ({labels, values, set, placeholder, choices, examples}) => labels.map((label, i) => choices?.[label] ? html`
  <label>${label} <select value=${values[i]} onChange=${e => set(values.with(i, e.target.value))}>
    ${[...choices[label]].map(([value, text]) => html`<option value=${value}>${text}</option>`)}</select></label>` : html`
  <label class=${examples?.[label] && 'long'}>${label} <input placeholder=${examples?.[label] ?? placeholder} spellcheck="false" value=${values[i]} onInput=${e => set(values.with(i, e.target.value))} /></label>`);

// TableChoice leads to the same page for another table.
export const TableChoice = ({page, tables, name, children}) => html`<label>Table <select value=${name} onChange=${e => { location.hash = `#/${page}/${encodeURIComponent(e.target.value)}`; }}>
  ${children}${tables.map(t => html`<option key=${t.name} value=${t.name}>${t.name}</option>`)}</select></label>`;

// Facts shows figures under their names.
export const Facts = ({of}) => html`<dl class="facts">${Object.entries(of).map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;

export const Problem = ({text}) => text && html`<p class="problem" role="alert">${text}</p>`;

export const Loading = ({error}) => (error ? html`<${Problem} text=${error} />` : html`<p class="quiet" role="status">Loading …</p>`);

// Meter shows how much of something is used.
export function Meter({used, of, text}) {
  const percent = of > 0 ? Math.round(100 * used / of) : 0;
  return html`<span class=${'meter ' + (percent > 95 ? 'critical' : percent > 85 ? 'warning' : '')}><i><i style=${{width: percent + '%'}}></i></i><span>${text}</span></span>`;
}

// The dialog that stands open, if any.
let open = () => {};

// change runs a command that changes something, after showing what it will do. It gives
// the result, or null when the person thought better of it, or saw why it cannot be.
export async function change(words, table = '') {
  const request = {words: words.map(String), table};
  try {
    const answer = await execute(request);
    if (!answer.plan) return resultOf(answer);
    return await agree(answer.plan, confirm => execute({...request, confirm}).then(resultOf));
  } catch (error) {
    return agree({problem: error.message});
  }
}

// agree shows a plan and acts if the person wants it, with the word that the plan asks for.
export const agree = (plan, act) => new Promise(end => open({plan, act, end}));

// Dialogs stands once on the page, for agree.
export function Dialogs() {
  const [asked, setAsked] = useState(null);
  const [typed, setTyped] = useState('');
  const [problem, setProblem] = useState('');
  const [busy, setBusy] = useState(false);
  const dialog = useRef();
  open = request => { setTyped(''); setProblem(''); setBusy(false); setAsked(request); };
  useEffect(() => { if (asked) dialog.current.showModal(); }, [asked]);
  if (!asked) return null;
  const {plan} = asked;
  const leave = result => { dialog.current.close(); setAsked(null); asked.end(result); };
  const go = async e => {
    e.preventDefault();
    setBusy(true);
    setProblem('');
    try {
      leave(await asked.act(plan.confirm ? typed : ''));
    } catch (error) {
      setProblem(error.message);
      setBusy(false);
    }
  };
  if (plan.problem) {
    return html`<dialog ref=${dialog} aria-label="This cannot be done" onCancel=${e => { e.preventDefault(); leave(null); }}><h2>This cannot be done</h2><p>${plan.problem}</p>
      <p class="buttons"><button class="main" onClick=${() => leave(null)}>Close</button></p></dialog>`;
  }
  return html`<dialog ref=${dialog} aria-labelledby="asked" onCancel=${e => { e.preventDefault(); busy || leave(null); }}>
    <form onSubmit=${go}>
      <h2 id="asked">This will ${plan.would}</h2>
      ${plan.radius && html`<p>${plan.radius}</p>`}
      ${plan.detail}
      ${plan.confirm && html`<label><span>Type <code>${plan.confirm}</code> to confirm</span>
        <input autofocus autocomplete="off" spellcheck="false" value=${typed} onInput=${e => setTyped(e.target.value)} /></label>`}
      <${Problem} text=${problem} />
      <p class="buttons">
        <button type="button" disabled=${busy} onClick=${() => leave(null)}>Cancel</button>
        <button class=${plan.confirm ? 'danger' : 'main'} disabled=${busy || plan.confirm && typed !== plan.confirm}>${busy ? 'Working …' : 'Confirm'}</button>
      </p>
    </form></dialog>`;
}
