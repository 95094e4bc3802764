// How numbers, sizes and keys are written.

const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];
const whole = new Intl.NumberFormat('en', {maximumFractionDigits: 0});
const times = new Intl.DateTimeFormat('en-GB', {timeStyle: 'medium'});
const days = new Intl.DateTimeFormat('en-GB', {dateStyle: 'medium'});

export const compact = new Intl.NumberFormat('en', {notation: 'compact'}).format;

export function bytes(n) {
  if (n === null || n === undefined) return '–';
  let unit = 0;
  while (n >= 1000 && unit < units.length - 1) {
    n /= 1024;
    unit++;
  }
  return `${n >= 100 || unit === 0 ? Math.round(n) : n.toFixed(1)} ${units[unit]}`;
}

export function count(n) {
  if (n === null || n === undefined) return '–';
  if (n > 0 && n < 10 && !Number.isInteger(n)) return n.toFixed(1);
  return whole.format(n);
}

// The estimate of an ordered table also counts its index entries, sessions and recent notifications.
export const estimate = (n, model) => (n ? (model === 'ordered' ? '≤ ' : '≈ ') + compact(n) : '–');

// duration gives seconds in their largest whole unit.
export function duration(seconds) {
  const [size, unit] = [[86400, 'day'], [3600, 'hour'], [60, 'minute']].find(([size]) => seconds >= 2 * size) ?? [1, 'second'];
  return plural(Math.ceil(seconds / size), unit);
}

export const milliseconds = n => (n === null || n === undefined ? '–' : (n < 10 ? n.toFixed(1) : count(n)) + ' ms');

export const clock = t => times.format(new Date(t));
export const day = t => days.format(new Date(t));

export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;

// shardName gives a shard's name as people type it: users.0 for 4.0. That of a dropped table keeps the id.
export const shardName = (tables, shard) => shard.replace(/^\d+(?=\.\d+$)/, id => tables.find(t => t.id === Number(id))?.name ?? id);

// The states of shards, jobs, backup plans and duplications are fixed words for programs. People get those that the shell shows them.
const states = {
  'serves': 'serving', 'is to split': 'waiting to split', 'splits': 'splitting', 'begins': 'starting after a split',
  'waits': 'waiting', 'makes': 'making', 'starts': 'starting', 'copies': 'copying', 'follows': 'following',
};
const knownState = new RegExp(`^(${Object.keys(states).join('|')})\\b`);
export const stateInWords = state => state.replace(knownState, word => states[word]);

// The shell gives bytes as {utf8}, with b64 beside it where that is not all of them.
export const rawOf = b => (b.b64 !== undefined ? Uint8Array.from(atob(b.b64), c => c.charCodeAt(0)) : new TextEncoder().encode(b.utf8));

export const bytesOf = text => new TextEncoder().encode(text);
export const textOf = raw => new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(raw);

// quote gives bytes as a string that the shell, Go and Python all read as just these bytes.
export const quote = raw => `"${Array.from(raw, c => (c >= 0x20 && c < 0x7f ? String.fromCharCode(c).replace(/["\\]/, '\\$&') : '\\x' + hex([c]))).join('')}"`;

// parseExactly keeps numbers that JavaScript would change, such as 2^63 - 1 or 1.0, in a form
// that JSON.stringify writes back as they were.
export const parseExactly = text => JSON.parse(text, (_, value, context) =>
  (typeof value === 'number' && context && String(value) !== context.source ? JSON.rawJSON(context.source) : value));

export const hex = (raw, blank = ' ') => Array.from(raw, c => c.toString(16).padStart(2, '0')).join(blank);

// readable shows bytes as the shell does: what is no text as \xHH.
export function readable(b) {
  if (b.b64 === undefined) return b.utf8.replace(/[\u0000-\u001f\u007f-\u009f\u200b-\u200f\u2028-\u202e\u2066-\u2069]/g, c => '\\u' + c.charCodeAt(0).toString(16).padStart(4, '0'));
  return Array.from(rawOf(b), c => (c >= 0x20 && c < 0x7f ? String.fromCharCode(c) : '\\x' + c.toString(16).padStart(2, '0').toUpperCase())).join('');
}

// keyName is like readable, but no two keys look alike: a text is quoted if it has spaces that would go unnoticed, or
// if it could be mistaken for an escape or for a quoted text.
export function keyName(b) {
  if (b.b64 !== undefined) return quote(rawOf(b)).slice(1, -1).replace(/^ | $|(?<= ) /g, '\\x20');
  if (!/^[\s"]|\s$|\s\s|\\/.test(b.utf8)) return readable(b);
  return `"${readable({utf8: b.utf8.replace(/["\\]/g, '\\$&')})}"`;
}

const longestPreview = 200;

// preview shows the start of a value on one line. JSON loses its indentation, and is otherwise left as it was written.
export function preview(b) {
  const indented = b.b64 === undefined && /[\t\n\r]/.test(b.utf8) && isDocument(b.utf8);
  // JSON has these characters only between its tokens.
  const line = indented ? {utf8: b.utf8.trim().replace(/[\t\n\r][\t\n\r ]*/g, ' ')} : b;
  return readable(line).slice(0, longestPreview);
}

// isDocument tells whether a text is a JSON object or array.
function isDocument(text) {
  try {
    return JSON.parse(text) instanceof Object;
  } catch {
    return false;
  }
}
