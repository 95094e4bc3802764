// Code for Aerospike's Go and Python clients. A key is a set and a name as the shell has it;
// edits are pairs of a bin's name and its value in the shell's JSON, null to remove it.
import {quote, rawOf, textOf} from './format.js';

const json = JSON.stringify;

// nameOf tells a digest from a key, and gives either as a literal of both languages.
function nameOf(raw) {
  const name = textOf(raw);
  if (name.startsWith('digest:')) return {digest: `"${name.slice('digest:'.length).replace(/../g, '\\x$&')}"`};
  return {key: /^int:-?\d+$/.test(name) ? name.slice('int:'.length) : json(name)};
}

// literal writes a value in a language. It throws a RangeError for one that has no plain literal, such as an ordered list.
function literal(value, forms) {
  if (value === null || typeof value === 'boolean') return forms[value];
  if (typeof value !== 'object' || JSON.isRawJSON?.(value)) return json(value);
  if (Array.isArray(value)) return forms.list(value.map(item => literal(item, forms)).join(', '));
  if (Object.keys(value).join() === 'b64') return forms.bytes(quote(rawOf(value)));
  if (['b64', 'float', 'geo', 'hll', 'list', 'map'].some(mark => mark in value)) throw new RangeError('no literal');
  return forms.map(pairs(Object.entries(value), forms));
}

const pairs = (entries, forms) => entries.map(([name, value]) => `${json(name)}: ${literal(value, forms)}`).join(', ');

const goForms = {null: 'nil', true: 'true', false: 'false', list: s => `[]any{${s}}`, map: s => `map[string]any{${s}}`, bytes: s => `[]byte(${s})`};
const pythonForms = {null: 'None', true: 'True', false: 'False', list: s => `[${s}]`, map: s => `{${s}}`, bytes: s => 'b' + s};

// about puts the making of the key before the code of each language.
function about([set, name], go, python) {
  const {digest, key} = nameOf(name);
  return {
    Go: `key, err := aerospike.${digest ? `NewKeyWithDigest(namespace, ${quote(set)}, nil, []byte(${digest}))` : `NewKey(namespace, ${quote(set)}, ${key})`}\n${go}`,
    Python: `key = (namespace, ${json(textOf(set))}, ${digest ? `None, bytearray(b${digest})` : key})\n${python}`,
  };
}

const goPolicy = (generation, ttl) => `policy := aerospike.NewWritePolicy(${generation}, ${ttl})\npolicy.GenerationPolicy = aerospike.EXPECT_GEN_EQUAL\n`;

const serverName = 'ARION_SERVER_NAME is the name that arion cert node has given this server.';

const goLogin = (host, port) => `// ${serverName}
authority, err := os.ReadFile("ca.crt")
login := aerospike.NewClientPolicy()
login.TlsConfig = &tls.Config{RootCAs: x509.NewCertPool()}
login.TlsConfig.RootCAs.AppendCertsFromPEM(authority)
login.User, login.Password = os.Getenv("ARION_USER"), os.Getenv("ARION_PASSWORD")
host := &aerospike.Host{Name: ${json(host)}, Port: ${port}, TLSName: os.Getenv("ARION_SERVER_NAME")}
client, err := aerospike.NewClientWithPolicyAndHost(login, host)`;

const pythonLogin = (host, port) => `import os
import aerospike
# ${serverName}
client = aerospike.client({
    "hosts": [(${json(host)}, ${port}, os.environ["ARION_SERVER_NAME"])],
    "tls": {"enable": True, "cafile": "ca.crt"},
    "user": os.environ["ARION_USER"], "password": os.environ["ARION_PASSWORD"],
})`;

export function open({table, node, secured}) {
  const [, host, port] = node.match(/^\[?(.*?)\]?:(\w+)$/);
  const go = secured ? goLogin(host, port) : `client, err := aerospike.NewClient(${json(host)}, ${port})`;
  const python = secured ? pythonLogin(host, port) :
    `import aerospike\nclient = aerospike.client({"hosts": [(${json(host)}, ${port})]})`;
  return {Go: `${go}\nnamespace := ${table}`, Python: `${python}\nnamespace = ${table}`};
}

export const get = key => about(key, 'record, err := client.Get(nil, key)', '_, meta, bins = client.get(key)');

export const del = (key, generation) => about(key, goPolicy(generation, 0) + '_, err = client.Delete(policy, key)',
  `client.remove(key, policy={"gen": aerospike.POLICY_GEN_EQ, "generation": ${generation}})`);

// put gives no code rather than code that writes something else.
export function put(key, generation, edits, ttl) {
  // Like the shell, store the key with the record, which these clients do only on request.
  const named = !nameOf(key[1]).digest, sendKey = named ? ', "key": aerospike.POLICY_KEY_SEND' : '';
  const policy = goPolicy(generation, ttl === null ? 'aerospike.TTLDontUpdate' : ttl || 'aerospike.TTLDontExpire') +
    (named ? 'policy.SendKey = true\n' : '');
  const life = ttl === null ? 'aerospike.TTL_DONT_UPDATE' : ttl || 'aerospike.TTL_NEVER_EXPIRE';
  // Release 20 of the Python client reads the TTL only from the policy, and release 15 only from the metadata.
  const condition = `meta={"gen": ${generation}, "ttl": ${life}}, policy={"gen": aerospike.POLICY_GEN_EQ, "ttl": ${life}${sendKey}}`;
  if (!edits.length) return about(key, policy + 'err = client.Touch(policy, key)', `client.touch(key, ${life}, ${condition})`);
  try {
    const bins = edits.map(([name, value]) => `${json(name)}: ${value === null ? 'aerospike.null()' : literal(value, pythonForms)}`);
    return about(key, policy + `err = client.Put(policy, key, aerospike.BinMap{${pairs(edits, goForms)}})`, `client.put(key, {${bins.join(', ')}}, ${condition})`);
  } catch {
    return {};
  }
}
