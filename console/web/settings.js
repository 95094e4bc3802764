// Shows and edits a table's settings, with an input control suited to each type of value.
import {html, useState} from './lib/preact.js';
import {change, Grid} from './parts.js';

const common = ['default_ttl', 'changes.keep', 'replica.read_throttling', 'replica.write_throttling', 'replica.slow_query_threshold', 'replica.max_value_size'];

// withCode renders the parts of a text that are between backquotes as code.
const withCode = text => text.split('`').map((part, i) => (i % 2 ? html`<code>${part}</code>` : part));

// Settings lists a table's settings: first those that are set, then the commonly used ones. Indexes are shown
// in a separate section.
export function Settings({known, set, name, refusal, refresh}) {
  const rows = known.filter(s => s.name !== 'records.indexes').map(s => ({...s, value: set[s.name], order: (s.name in set ? '0' : common.includes(s.name) ? '1' : '2') + s.name}));
  return html`<${Grid} caption="Settings" search="name" order="name" fixed first=${rows.filter(s => s.order < '2').length} rows=${rows} columns=${[
    {name: 'name', label: 'Setting', sort: s => s.order, show: s => html`<code>${s.name}</code><span class="quiet block">${withCode(s.meaning)}</span>`},
    {name: 'value', label: 'Value', wide: true, show: s => (refusal || s.input === 'fixed' ? html`<${Shown} setting=${s} />` :
      html`<${Editor} setting=${s} table=${name} refresh=${refresh} />`)},
  ]} />`;
}

const Shown = ({setting: {value, input, default: usual}}) => (value === undefined ?
  html`<span class="quiet">${usual ? inWords(usual, input) : 'not set'}</span>` : inWords(value, input));

// Editor edits one setting. It holds the value in the servers' text format. Saving an empty value deletes the
// setting.
function Editor({setting, table, refresh}) {
  const {name, value = '', input, default: usual} = setting;
  // While the user edits, the input keeps the value that it started with, whatever a poll reports.
  const [edit, setEdit] = useState(null);
  const {start, text} = edit ?? {start: value, text: value};
  const setText = entered => setEdit(entered === value && start === value ? null : {start, text: entered});
  const Input = inputs[input] ?? Text;
  const save = async e => {
    e.preventDefault();
    if (await change(text === '' ? ['envs', 'del', name] : ['envs', 'set', '--literal', name, text], table)) {
      await refresh();
      setEdit(null);
    }
  };
  const hint = [Input === Text && setting.form, usual && Input !== Choice && `default: ${inWords(usual, input)}`].filter(Boolean).join('; ');
  return html`<form class="value" onSubmit=${save}><${Input} key=${start} setting=${setting} text=${start} set=${setText} />
    ${text !== value && html`<button class="main">Save …</button>`}${hint && html`<span class="quiet block form">${hint}</span>`}</form>`;
}

// Each input component receives the stored value as text once, and calls set with the new text after every
// edit.
const Text = ({setting, text, set}) => html`<input aria-label=${setting.name} placeholder="not set" defaultValue=${text} onInput=${e => set(e.target.value)} />`;

function Choice({setting: {name, choices, default: usual}, text, set}) {
  const [chosen, setChosen] = useState(text);
  return html`<select aria-label=${name} value=${chosen} onChange=${e => { setChosen(e.target.value); set(e.target.value); }}>
    <option value="">${usual ? `default (${usual})` : 'not set'}</option>
    ${[...new Set([...choices, text])].filter(Boolean).map(choice => html`<option value=${choice}>${choice}</option>`)}</select>`;
}

// The units for each kind of quantity, from smallest to largest, as multiples of the smallest unit.
const units = {
  seconds: {seconds: 1, minutes: 60, hours: 3600, days: 86400},
  milliseconds: {ms: 1, seconds: 1000},
  bytes: {bytes: 1, KB: 2 ** 10, MB: 2 ** 20, GB: 2 ** 30},
};

// amountOf converts a stored value to [number, unit], using the largest unit that divides it evenly. It
// returns null if the value is not a simple quantity.
function amountOf(text, kind) {
  const [, digits, suffix] = text.match(/^(\d+)([KMG]B)?$/) ?? [];
  if (!digits || !units[kind]) return null;
  const total = digits * (units[kind][suffix] ?? 1);
  const [unit, size] = Object.entries(units[kind]).findLast(([, size]) => size === 1 || total > 0 && total % size === 0);
  return [total / size, unit];
}

function inWords(text, kind) {
  const [number, unit] = amountOf(text, kind) ?? [];
  if (!unit) return text;
  if (number === 0) return 'none';
  return `${number} ${number === 1 && unit !== 'ms' ? unit.replace(/s$/, '') : unit}`;
}

function Amount(props) {
  const {setting: {name, input: kind, default: usual}, text, set} = props;
  const stored = amountOf(text, kind);
  const [[number, unit], setAmount] = useState(stored ?? ['', amountOf(usual, kind)?.[1] ?? Object.keys(units[kind])[0]]);
  if (text && !stored) return html`<${Text} ...${props} />`;
  const enter = (number, unit) => {
    setAmount([number, unit]);
    set(number === '' ? '' : String(Math.ceil(number * units[kind][unit]))); // round up, because 0 would mean none
  };
  return html`<input type="number" min="0" step="any" aria-label=${name} placeholder="not set" value=${number} onInput=${e => enter(e.target.value, unit)} />
    <select aria-label=${'Unit of ' + name} value=${unit} onChange=${e => enter(number, e.target.value)}>
      ${Object.keys(units[kind]).map(choice => html`<option value=${choice}>${choice}</option>`)}</select>`;
}

// limitsOf parses a throttling setting such as 1000*delay*100,2K*reject*0. It returns null for any other
// format.
function limitsOf(text) {
  const limits = {delay: {rate: '', pause: 100}, reject: {rate: '', pause: 0}};
  for (const part of text ? text.split(',') : []) {
    const [, digits, scale, action, pause] = part.match(/^(\d+)([KM]?)\*(delay|reject)\*(\d+)$/) ?? [];
    if (!action) return null;
    limits[action] = {rate: digits * {'': 1, K: 1e3, M: 1e6}[scale], pause};
  }
  return limits;
}

function Limits(props) {
  const {setting: {name, input}, text, set} = props;
  const [limits, setLimits] = useState(limitsOf(text));
  if (!limits) return html`<${Text} ...${props} />`;
  const field = (action, member, label) => {
    const enter = e => {
      const entered = {...limits, [action]: {...limits[action], [member]: e.target.value}};
      setLimits(entered);
      set(Object.entries(entered).filter(([, l]) => l.rate !== '').map(([action, l]) => `${l.rate}*${action}*${l.pause || 0}`).join(','));
    };
    return html`<input type="number" min=${member === 'rate' ? 1 : 0} class=${member} aria-label=${`${name}: ${label}`} placeholder=${member === 'rate' ? 'no limit' : ''}
      value=${limits[action][member]} onInput=${enter} />`;
  };
  const unit = input === 'byte_limit' ? 'bytes/s' : 'requests/s';
  return html`<span class="limit">Above ${field('delay', 'rate', 'rate to delay')} ${unit}, delay by ${field('delay', 'pause', 'delay in ms')} ms</span>
    <span class="limit">Above ${field('reject', 'rate', 'rate to reject')} ${unit}, reject after ${field('reject', 'pause', 'ms before rejecting')} ms</span>`;
}

const inputs = {choice: Choice, seconds: Amount, milliseconds: Amount, bytes: Amount, request_limit: Limits, byte_limit: Limits};
