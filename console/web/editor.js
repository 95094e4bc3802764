// The editor for one record.
import {html, useEffect, useState} from './lib/preact.js';
import {secondsUntil} from './api.js';
import {Difference} from './difference.js';
import {bytesOf, clock, day, plural, rawOf} from './format.js';
import {agree, Fields, Loading, Problem, Tabs} from './parts.js';
import {deleting, readRecord, saving} from './record.js';
import {useUnsaved} from './unsaved.js';
import {fits, read, secondsOf, show} from './values.js';

// Record reads the chosen record again, because the list may be old. A choice without a key is a new record.
export function Record({chosen, ...rest}) {
  const [old, setOld] = useState(null);
  const [problem, setProblem] = useState('');
  useEffect(() => {
    document.querySelector('.record').scrollIntoView({block: 'nearest'}); // on a phone it is above the list
    if (!chosen.key) return;
    readRecord(rest, chosen.key).then(record => {
      if (!record) throw new Error('The record has been deleted, or has expired.');
      setOld({...record, name: chosen.name ?? record.name, ttl: record.expires && secondsUntil(record.expires)});
    }).catch(error => setProblem(error.message));
  }, []);
  const unread = chosen.key && !old;
  return html`<aside class="card record" aria-label="Record" aria-busy=${!!unread && !problem}>
    ${unread ? html`<${Loading} error=${problem} />` : html`<${Editor} old=${old} ...${rest} />`}</aside>`;
}

function describeExpiry(model, old, ttl) {
  if (ttl === null) return old.expires ? 'Its expiry stays as it is.' : 'It stays permanent.';
  if (ttl) return `The record will expire after ${plural(ttl, 'second')}.`;
  if (model.permanentWithoutTTL) return 'The record will be permanent, even if the table has a default_ttl.';
  return 'The record will have no TTL of its own, so the default_ttl of the table applies, if it has one.';
}

function describeCondition(model, key) {
  if (model.isConditional(key)) return 'The change is applied only if nobody else has changed the record meanwhile.';
  return 'A record with an empty hash key cannot be written conditionally, so its version is checked just beforehand.';
}

const describeRecord = (model, old, size) => [
  `${model.version} ${JSON.stringify(old.version)}`, plural(size, 'byte'),
  old.written && `written ${day(old.written)}, ${clock(old.written)}`, old.ephemeral && 'deleted when its session ends',
].filter(Boolean).join(' · ');

function Editor({table, model, old, refusal, written}) {
  const raw = old ? rawOf(old.value) : new Uint8Array();
  const forms = model.forms.filter(form => !old || fits[form](raw));
  const [form, setForm] = useState(old && forms.includes('json') ? 'json' : forms[0]);
  // The texts of the value and of the TTL are null until the user edits them.
  const [edited, setEdited] = useState(null);
  const [life, setLife] = useState(null);
  const [typed, setTyped] = useState(model.keys.map(() => ''));
  const [problem, setProblem] = useState('');
  const key = old ? old.key : typed.map(bytesOf), name = (old ? old.name : typed).join(' : ');
  const touched = edited !== null || life !== null;
  useUnsaved(touched);

  const write = async (plan, change, attempt) => {
    const detail = [change, html`<p>${describeCondition(model, key)}</p>`];
    const action = await agree({...plan, detail}, attempt);
    if (action) written(action);
  };
  const save = () => {
    setProblem('');
    try {
      const value = edited === null ? raw : read(edited, form, raw);
      const ttl = old && life === null ? null : secondsOf(life ?? '');
      model.put(key, old, value, ttl); // throws if the model cannot store this value
      const would = !old ? 'write a new record' : edited === null ? 'change the TTL of' : 'replace the value of';
      const radius = model.expires ? describeExpiry(model, old, ttl) : old && model.caution;
      const change = edited !== null && html`<${Difference} before=${show(raw, form)} after=${show(value, form)} />`;
      write({would: `${would} ${name}`, radius}, change, saving({table, model}, key, old, value, ttl));
    } catch (error) {
      setProblem(error.message);
    }
  };
  const remove = () =>
    write({would: `delete ${name}`, radius: 'This cannot be undone.'}, null, deleting({table, model}, old));
  const undo = () => {
    setEdited(null);
    setLife(null);
  };

  return html`
    ${old ? html`<h2><code>${name}</code></h2><p class="quiet">${describeRecord(model, old, raw.length)}</p>` :
      html`<${Fields} labels=${model.keys} values=${typed} set=${setTyped} />`}
    <${Tabs} label="Show the value as" names=${forms} chosen=${form} choose=${setForm}
      disabled=${old && edited !== null} />
    <textarea aria-label="Value" rows="10" spellcheck="false" readOnly=${!!refusal}
      value=${edited ?? show(raw, form)} onInput=${e => setEdited(e.target.value)}></textarea>
    ${model.expires && html`<label>TTL, in seconds or such as 1h <input placeholder="none" readOnly=${!!refusal}
      value=${life ?? old?.ttl ?? ''} onInput=${e => setLife(e.target.value)} /></label>`}
    <${Problem} text=${problem} />
    ${refusal ? html`<p class="quiet">${refusal}</p>` : html`<p class="buttons">
      ${old && html`<button class="danger" onClick=${remove}>Delete</button>
        <button disabled=${!touched} onClick=${undo}>Undo</button>`}
      <button class="main" disabled=${old && !touched} onClick=${save}>Save</button></p>`}`;
}
