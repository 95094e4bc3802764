// Generates sample code that accesses a record over HTTP with Arion's Python client, curl and Node's fetch.
// Unlike Redis clients, these work with every table and support writes conditional on a version. A key is a
// [hash key, sort key] pair.
import {hex, quote, textOf} from './format.js';

const plain = c => /[\w.~-]/.test(String.fromCharCode(c));
const escaped = raw => Array.from(raw, c => (plain(c) ? String.fromCharCode(c) : '%' + hex([c]))).join('');
const query = ([hash, sort], ttl) => `?hash_key=${escaped(hash)}&sort_key=${escaped(sort)}${ttl ? '&ttl=' + ttl : ''}`;

// condition returns the precondition header for a write. version is the version that was read, or "0" for a
// new record.
const condition = version => (version === '0' ? ['If-None-Match', '*'] : ['If-Match', `"${version}"`]);

// forPrintf escapes arbitrary bytes for use as a single-quoted printf format.
const forPrintf = raw => Array.from(raw, (c, i) => {
  const char = String.fromCharCode(c);
  return c >= 0x20 && c < 0x7f && !`'%\\`.includes(char) && (i > 0 || char !== '-') ? char : '\\' + c.toString(8).padStart(3, '0');
}).join('');

const forPython = texts => texts.map(raw => 'b' + quote(raw)).join(', ');

function forNode(raw) {
  try {
    return JSON.stringify(textOf(raw));
  } catch {
    return `Buffer.from("${hex(raw, '')}", "hex")`;
  }
}

export function open(quotedTable, node) {
  const url = `${location.protocol}//${node}/api/v1/tables/${encodeURIComponent(JSON.parse(quotedTable))}/record`;
  const secured = mark => (location.protocol === 'https:' ? `${mark} Add the cluster's CA certificate, and the header "Authorization: Bearer TOKEN".\n` : '');
  const login = location.protocol === 'https:' ? ', tls=ssl.create_default_context(cafile="ca.crt"), token="TOKEN"' : '';
  const python = `import arion${login && '\nimport ssl'}\ntable = arion.connect("${node}"${login}).table(${quotedTable}, arion.BYTES)`;
  return {Python: python, curl: `${secured('#')}url=${url}`, Node: `${secured('//')}const url = "${url}";`};
}

export const get = key => ({
  Python: `value = table.get(${forPython(key)})`,
  curl: `curl "$url${query(key)}"`,
  Node: `const value = await (await fetch(url + "${query(key)}")).text();`,
});

function write(method, target, version, value) {
  const [header, text] = condition(version);
  return {
    curl: `${value ? `printf '${forPrintf(value)}' | ` : ''}curl -X ${method} -H '${header}: ${text}' ${value ? '--data-binary @- ' : ''}"$url${target}"`,
    Node: `const response = await fetch(url + "${target}", {method: "${method}", headers: {"${header}": '${text}'}${value ? ', body: ' + forNode(value) : ''}});`,
  };
}

export const put = (key, version, value, ttl) => ({
  Python: `table.set(${forPython([...key, value])}${ttl ? ', ttl=' + ttl : ''}, if_version=${version})`,
  ...write('PUT', query(key, ttl), version, value),
});

export const del = (key, version) => ({
  Python: `table.delete(${forPython(key)}, if_version=${version})`,
  ...write('DELETE', query(key), version),
});
