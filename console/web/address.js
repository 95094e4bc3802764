// URL handling. The URL fragment selects what is shown: #/data/users?hash_key_is=ada consists of the page,
// its path arguments and a query.
import {bytesOf, hex, textOf} from './format.js';

// decoded leaves a segment as it is if it has a % that starts no escape, as in an address that was typed.
function decoded(segment) {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

export function addressNow() {
  const [path, ...query] = location.hash.replace(/^#\/?/, '').split('?');
  return {place: path.split('/').map(decoded), query: new URLSearchParams(query.join('?'))};
}

// addressOf builds a URL fragment from path segments and a query, given as a list of [name, value] pairs.
export const addressOf = (place, query = []) => `#/${place.map(encodeURIComponent).join('/')}${query.length ? '?' + new URLSearchParams(query) : ''}`;

// remember adds the address to the browser's history without reloading the page.
export function remember(address) {
  if (address !== location.hash) history.pushState(history.state, '', address);
}

// keyToText encodes a hash key or sort key for a URL: unchanged if it is text, and otherwise in the form
// hex:00ff.
export function keyToText(raw) {
  try {
    if (!textOf(raw).startsWith('hex:')) return textOf(raw);
  } catch {
    // not valid UTF-8
  }
  return 'hex:' + hex(raw, '');
}

export const keyFromText = text => (/^hex:([0-9a-f]{2})*$/i.test(text) ? Uint8Array.from(text.slice(4).match(/../g) ?? [], d => parseInt(d, 16)) : bytesOf(text));
