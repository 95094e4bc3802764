// The calls of the server. Everything but the state of the cluster, charts and heat maps is a
// command of the shell, so that what a page does can be done there, too.
import {useEffect, useState, useCallback, useRef} from './lib/preact.js';
import {parseExactly} from './format.js';

async function call(path, body, parse = JSON.parse) {
  const request = body === undefined ? {} : {method: 'POST', body: JSON.stringify(body)};
  let response;
  try {
    response = await fetch('../api/v1/' + path, request);
  } catch {
    throw new Error('this server is not responding');
  }
  const text = await response.text();
  let answer;
  try {
    answer = parse(text);
  } catch {
    throw new Error(text.trim() || response.statusText);
  }
  if (!response.ok) throw Object.assign(new Error(answer.error || response.statusText), {status: response.status});
  return answer;
}

export const get = path => call(path, undefined, path.startsWith('changes') ? parseExactly : JSON.parse);
export const login = proof => call('login', proof);
export const logout = () => call('logout', {});
export const complete = (line, table) => call('complete', {line, table});
export const execute = request => call('run', request);

// run gives the result of a command, given as words, and throws what went wrong. One that
// found nothing has no rows.
export async function run(words, table = '') {
  return resultOf(await execute({words: words.map(String), table}));
}

// runLine is run for a command on records, as it is typed.
export const runLine = async (line, table) => resultOf(await call('run', {line, table}, parseExactly));

export function resultOf(answer) {
  const error = answer.result && answer.result.error;
  if (error) {
    throw new Error([error.what, error.cause, error.try && 'Try: ' + error.try].filter(Boolean).join('. '));
  }
  return answer.result;
}

// usePoll asks again and again while the page can be seen, and keeps the last answer when
// one fails. An ask that takes long is repeated less often: after patience times as long.
export function usePoll(ask, seconds, inputs = [], {patience = 5} = {}) {
  const [state, setState] = useState({data: null, error: ''});
  const again = useRef(() => {});
  useEffect(() => {
    let timer, ended = false;
    const look = async () => {
      clearTimeout(timer);
      const begin = Date.now();
      let pause = seconds * 1000;
      if (!document.hidden) {
        try {
          const data = await ask();
          if (!ended) setState({data, error: ''});
        } catch (e) {
          if (!ended) setState(old => ({data: old.data, error: e.message, status: e.status}));
          pause = Math.max(pause, 2000);
        }
      }
      clearTimeout(timer); // of a look that ran beside this one
      if (!ended) timer = setTimeout(look, Math.max(pause, patience * (Date.now() - begin)));
    };
    again.current = look;
    setState({data: null, error: ''});
    look();
    const shown = () => document.hidden || look();
    document.addEventListener('visibilitychange', shown);
    return () => {
      ended = true;
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', shown);
    };
  }, inputs);
  return {...state, refresh: useCallback(() => again.current(), [])};
}
