// The address says what is shown: #/data/users?hash_key_is=ada has the page, its place and a query.
import {bytesOf, hex, textOf} from './format.js';

export function addressNow() {
  const [path, ...query] = location.hash.replace(/^#\/?/, '').split('?');
  return {place: path.split('/').map(decodeURIComponent), query: new URLSearchParams(query.join('?'))};
}

// addressOf takes the query as a list of names and values.
export const addressOf = (place, query = []) => `#/${place.map(encodeURIComponent).join('/')}${query.length ? '?' + new URLSearchParams(query) : ''}`;

// remember makes an address that of the page as it stands, without loading the page anew.
export function remember(address) {
  if (address !== location.hash) history.pushState(null, '', address);
}

// keyToText writes a part of a key for an address: as it is if it is text, and otherwise as hex:00ff.
export function keyToText(raw) {
  try {
    if (!textOf(raw).startsWith('hex:')) return textOf(raw);
  } catch {
    // it is not UTF-8
  }
  return 'hex:' + hex(raw, '');
}

export const keyFromText = text => (/^hex:([0-9a-f]{2})*$/i.test(text) ? Uint8Array.from(text.slice(4).match(/../g) ?? [], d => parseInt(d, 16)) : bytesOf(text));
