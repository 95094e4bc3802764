// Generates sample code that accesses a record over HTTP with Arion's Python client, curl and Node's fetch.
// Unlike Redis clients, these work with every table and support writes conditional on a version. A key is a
// [hash key, sort key] pair.
import {hex, quote, textOf} from './format.js';

const plain = c => /[\w.~-]/.test(String.fromCharCode(c));
const escaped = raw => Array.from(raw, c => (plain(c) ? String.fromCharCode(c) : '%' + hex([c]))).join('');
const query = ([hash, sort], ttl) => `?hash_key=${escaped(hash)}&sort_key=${escaped(sort)}${ttl ? '&ttl=' + ttl : ''}`;

// condition returns the precondition header for a write. version is the version that was read, "0" for a new record,
// or null for a write without a condition.
const condition = version => version && (version === '0' ? ['If-None-Match', '*'] : ['If-Match', `"${version}"`]);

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

export function open({table, node, secured}) {
  const name = encodeURIComponent(JSON.parse(table));
  const url = `${secured ? 'https' : 'http'}://${node}/api/v1/tables/${name}/record`;
  const python = (imports, login) =>
    `${imports}import arion\ntable = arion.connect("${node}"${login}).table(${table}, arion.BYTES)`;
  if (!secured) {
    return {Python: python('', ''), curl: `url="${url}"`, Node: `const url = "${url}";\nconst headers = {};`};
  }
  return {
    Python: python('import os\nimport ssl\n',
      ', tls=ssl.create_default_context(cafile="ca.crt"), token=os.environ["ARION_TOKEN"]'),
    curl: `url="${url}"\ncurl() { command curl --cacert ca.crt -H "Authorization: Bearer $ARION_TOKEN" "$@"; }`,
    Node: `// Run with NODE_EXTRA_CA_CERTS=ca.crt.\nconst url = "${url}";\n` +
      'const headers = {Authorization: "Bearer " + process.env.ARION_TOKEN};',
  };
}

export const get = key => ({
  Python: `value = table.get(${forPython(key)})`,
  curl: `curl "$url${query(key)}"`,
  Node: `const response = await fetch(url + "${query(key)}", {headers});\n` +
    'const value = Buffer.from(await response.arrayBuffer());',
});

function write(method, target, version, value) {
  const [header, text] = condition(version) ?? [];
  const flags = (header ? `-H '${header}: ${text}' ` : '') + (value ? '--data-binary @- ' : '');
  const options = (header ? `headers: {...headers, "${header}": '${text}'}` : 'headers') +
    (value ? ', body: ' + forNode(value) : '');
  return {
    curl: `${value ? `printf '${forPrintf(value)}' | ` : ''}curl -X ${method} ${flags}"$url${target}"`,
    Node: `const response = await fetch(url + "${target}", {method: "${method}", ${options}});`,
  };
}

const ifVersion = version => (version ? ', if_version=' + version : '');

// put gives the code for a write. If keeps is set, the code says that it can only approximate the kept expiry.
export function put(key, version, value, ttl, keeps) {
  const {curl, Node} = write('PUT', query(key, ttl), version, value);
  const effect = ttl ? 'This is the TTL that remained.' : "The table's default_ttl, if any, applies.";
  const note = mark => (keeps ? `${mark} A put over HTTP cannot keep the expiry. ${effect}\n` : '');
  return {
    Python: `${note('#')}table.set(${forPython([...key, value])}${ttl ? ', ttl=' + ttl : ''}${ifVersion(version)})`,
    curl: note('#') + curl,
    Node: note('//') + Node,
  };
}

export const del = (key, version) => ({
  Python: `table.delete(${forPython(key)}${ifVersion(version)})`,
  ...write('DELETE', query(key), version),
});
