// The shell in the page: the commands of arion shell, without those that touch files.
import {html, useEffect, useLayoutEffect, useRef, useState} from './lib/preact.js';
import {complete, execute} from './api.js';
import {agree} from './parts.js';

// What was typed and answered, kept while one looks at other pages.
const log = [];
const typed = [];
let table = '';

export function Shell({cluster, place: [command = '']}) {
  const [line, setLine] = useState(command);
  const [busy, setBusy] = useState(false);
  const [fitting, setFitting] = useState([]);
  const [back, setBack] = useState(0);
  const [shown, setShown] = useState(0); // the length of the running entry's output
  const input = useRef(), end = useRef();
  useEffect(() => { input.current.focus(); }, []);
  // A dialog returns the focus while the field is read-only. Chromium then ignores typing until it is focused anew.
  useLayoutEffect(() => {
    if (busy) return;
    input.current.blur();
    input.current.focus();
  }, [busy]);
  useEffect(() => { end.current.scrollIntoView({block: 'nearest'}); }, [log.length, busy, shown]);

  const enter = async e => {
    e.preventDefault();
    if (!line.trim() || busy) return;
    typed.push(line);
    setLine(''); setBack(0); setFitting([]); setBusy(true);
    const entry = {prompt: table, line, text: ''};
    log.push(entry);
    const width = Math.max(40, Math.floor(input.current.form.clientWidth / 8.5));
    try {
      // As at the prompt, the commands run in order until one fails or is not confirmed.
      let at = 0;
      do {
        const request = {line, at, table, text: true, width};
        let answer = await execute(request);
        const declined = {text: at ? 'The remaining commands did not run.' : 'Cancelled. Nothing was changed.', table};
        if (answer.plan) answer = await agree(answer.plan, confirm => execute({...request, confirm})) || declined;
        entry.text += answer.text || '';
        table = answer.table;
        at = answer.next;
        setShown(entry.text.length);
      } while (at);
    } catch (error) {
      entry.text += error.message;
    }
    setBusy(false);
  };

  const key = async e => {
    if (e.isComposing) return;
    if (e.key === 'Enter' && !e.shiftKey) return enter(e);
    // Within text of several lines, the arrows move the cursor.
    const beyond = e.key === 'ArrowUp' ? line.slice(0, e.target.selectionStart) : line.slice(e.target.selectionEnd);
    const old = {ArrowUp: back + 1, ArrowDown: back - 1}[e.key];
    if (old !== undefined && !beyond.includes('\n') && old >= 0 && old <= typed.length) {
      e.preventDefault();
      setBack(old);
      setLine(old === 0 ? '' : typed[typed.length - old]);
    }
    // Tab completes what was begun, and leaves an empty line as it leaves any field.
    if (e.key !== 'Tab' || e.shiftKey || !line.trim()) return;
    e.preventDefault();
    const {last, fitting} = await complete(line, table).catch(() => ({last: '', fitting: []}));
    const common = fitting.reduce((a, b) => { while (!b.startsWith(a)) a = a.slice(0, -1); return a; }, fitting[0] || last);
    setLine(line + common.slice(last.length) + (fitting.length === 1 ? ' ' : ''));
    const lastWord = last.search(/[^ ,(]*$/); // a statement's candidates repeat all of it
    setFitting(fitting.length > 1 ? fitting.map(text => text.slice(lastWord)) : []);
  };

  return html`<h1>Shell</h1>
    <p class="quiet">Run <code>arion shell</code> commands here. Tab completes, Shift+Enter adds a line, and <code>help</code> lists the commands.
      ${cluster.may_change && html` This shell is read-only: ${cluster.may_change}.`}</p>
    <form class="terminal" onClick=${() => String(getSelection()) || input.current.focus()}>
      <div role="log">${log.map(x => html`<pre tabindex="0"><b>${x.prompt}> ${x.line}</b>${'\n' + x.text.trimEnd()}</pre>`)}</div>
      ${fitting.length > 0 && html`<p class="fitting">${fitting.join('  ')}</p>`}
      <label>${table}> <textarea ref=${input} aria-label="Command" rows=${line.split('\n').length} value=${line} readOnly=${busy} autocomplete="off" autocapitalize="off" spellcheck="false"
        onInput=${e => setLine(e.target.value)} onKeyDown=${key} /></label>
      <span ref=${end}></span>
    </form>`;
}
