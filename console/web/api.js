// The calls of the server. Everything but the state of the cluster, charts and heat maps is a
// command of the shell, so that what a page does can be done there, too.
import {parseExactly} from './format.js';
import {discardSession} from './session.js';

// Timeouts in milliseconds. Each exceeds the server's own limit for a survey of the cluster, or for a command.
const pollTimeout = 20_000, commandTimeout = 40_000;

// The shell's exit status for a write that may have been applied.
const exitInDoubt = 7;

// The browser's clock may be wrong, so the time comes from the Date header of the latest response.
let clockOffset = 0;

// serverNow returns the server's time in milliseconds, to within a second.
export const serverNow = () => performance.now() + clockOffset;

// secondsUntil returns the TTL that remains before an expiry time.
export const secondsUntil = time => Math.max(1, Math.round((Date.parse(time) - serverNow()) / 1000));

// call throws an error with unknownOutcome set if no response arrives.
async function call(path, body, {parse = JSON.parse, timeout = pollTimeout} = {}) {
  const request = body === undefined ? {} : {method: 'POST', body: JSON.stringify(body)};
  const unanswered = cause => {
    const doubt = timeout === commandTimeout ? ', so it is unknown whether the command has run' : '';
    return Object.assign(new Error(cause + doubt), {unknownOutcome: true});
  };
  let response, text;
  try {
    response = await fetch('../api/v1/' + path, {...request, signal: AbortSignal.timeout(timeout)});
    text = await response.text();
  } catch {
    throw unanswered('this server is not responding');
  }
  clockOffset = Date.parse(response.headers.get('Date')) + 500 - performance.now();
  if (response.status === 401) discardSession();
  let answer;
  try {
    answer = parse(text);
  } catch { // from a proxy, which may have forwarded the request
    throw unanswered(text.trim() || response.statusText);
  }
  if (!response.ok) throw Object.assign(new Error(answer.error || response.statusText), {status: response.status});
  return answer;
}

export const get = path => call(path, undefined, path.startsWith('changes') ? {parse: parseExactly} : {});
export const login = proof => call('login', proof);
export const logout = () => call('logout', {});
export const complete = (line, table) => call('complete', {line, table});
export const execute = request => call('run', request, {timeout: commandTimeout});

// run returns the result of a command that only reads, given as words, and throws if it fails. A command that found
// nothing has no rows. Names and values must follow the word --literal, or they may be taken for flags.
export async function run(words, table = '') {
  return resultOf(await call('run', {words: words.map(String), table}));
}

// runLine is run for a command on records, as it is typed. The result also has the command's warnings.
export async function runLine(line, table) {
  const answer = await call('run', {line, table}, {parse: parseExactly, timeout: commandTimeout});
  return {warnings: answer.warnings, ...resultOf(answer)};
}

export function resultOf(answer) {
  const error = answer.result && answer.result.error;
  if (error?.code === 'ERR_ACL_DENY') throw new Error('You do not have the rights for this.');
  if (error) {
    const text = [error.what, error.cause, error.try && 'Try: ' + error.try].filter(Boolean).join('. ');
    throw Object.assign(new Error(text), {unknownOutcome: answer.exit === exitInDoubt});
  }
  return answer.result;
}
