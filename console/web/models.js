// What differs between the models of tables: how records are searched, named, read and written.
//
// A key is a list of byte arrays, one for each of a model's keys. get, put and del give what
// to do in each language; the page itself runs the one of the shell. old is the record as it
// was read, null for a new one: every write is on the condition that it is still that.
// group gives the filters that find a record's hash key or set, if a field can hold it; a model without it is listed as a tree.
// indexOf gives the index that some filters choose, in a model whose indexes the shell lists.
// In put, a ttl of null keeps the record's expiry. isConditional is false for a key whose writes can have no condition.
// open gives the code that comes before these, from the quoted table, the quoted meta servers, one node, and whether
// the cluster has logins. It omits a language whose client cannot connect to that cluster.
import * as aerospike from './aerospike.js';
import * as http from './http.js';
import {bytesOf, keyName, parseExactly, quote, rawOf, textOf} from './format.js';

const word = text => quote(bytesOf(text));
const flag = (name, text) => (text ? ` ${name} ${word(text)}` : '');
const go = raw => `[]byte(${quote(raw)})`;
const python = raw => 'b' + quote(raw);
const each = (key, form, comma = ', ') => key.map(form).join(comma);
const versionOf = old => JSON.stringify(old ? old.version : 0);
const string = raw => JSON.stringify(textOf(raw));
const goLogin = ', client.WithAuthority("ca.crt"),\n' +
  '\tclient.WithToken(func(context.Context) (string, error) { return os.Getenv("ARION_TOKEN"), nil })';
const openInGo = ({table, metas, secured}) =>
  `c, err := client.Open(ctx, []string{${metas}}${secured ? goLogin : ''})\ntable := c.Table(${table})`;

// whereWith gives the flags for a filter and for texts that some paths must contain. The texts are parameters, so they need no escapes.
function whereWith(where, contained) {
  const texts = Object.entries(contained).filter(([, text]) => text);
  const tests = [where && texts.length ? `(${where})` : where, ...texts.map(([path]) => `contains(${path}, ?)`)];
  return flag('--where', tests.filter(Boolean).join(' and ')) + each(texts, ([, text]) => flag('--arg', text), '');
}

const records = {
  keys: ['Hash key', 'Sort key'],
  filters: ['Hash key is', 'Hash key contains', 'Sort key begins', 'Value contains', 'Sort key from', 'Sort key below', 'Order', 'Where', 'Index'],
  examples: {Where: 'status = "open" and total > 100'},
  choices: {Order: new Map([['', 'lowest first'], ['reverse', 'highest first']])},
  forms: ['text', 'json', 'hex'], version: 'Version', expires: true,
  group: ({hash_key: key}) => key.b64 === undefined && /^[^\r\n]+$/.test(key.utf8) && records.filters.map((_, i) => (i ? '' : key.utf8)),
  scan: ([is, contains, prefix, value, from, below, reverse, where, index]) => {
    const range = flag('--prefix', prefix) + flag('--from', from) + flag('--below', below) + (reverse ? ' --reverse' : '');
    if (index) return 'query --detailed' + flag('--index', index) + flag('--hash_key', is) + range + whereWith(where, {$hash_key: contains, $value: value});
    if (!is && (from || below || reverse)) throw new Error('Records are sorted only within a hash key: fill in "Hash key is", or choose an index.');
    return 'scan --detailed' + (is ? ' ' + word(is) : flag('--hash_contains', contains)) + flag('--value_contains', value) +
      range + whereWith(where, {$hash_key: is && contains});
  },
  indexOf: filter => filter.at(-1),
  record: r => ({...r, key: [r.hash_key, r.sort_key].map(rawOf), name: [r.hash_key, r.sort_key].map(keyName)}),
  open: place => ({Go: openInGo(place), ...http.open(place)}),
  isConditional: ([hashKey]) => hashKey.length > 0,
  get: key => ({
    Shell: `get ${each(key, quote, ' ')} --detailed`,
    Go: `record, err := table.GetRecord(ctx, ${each(key, go)})`,
    ...http.get(key),
  }),
  put(key, old, value, ttl) {
    const set = `set ${each([...key, value], quote, ' ')}${ttl === null ? ' --keep_ttl' : ttl ? ` --ttl ${ttl}s` : ''}`;
    const life = `${ttl}*time.Second`, pair = each([key[1], value], go);
    if (!records.isConditional(key)) {
      const Go = `err = table.SetTTL(ctx, nil, ${pair}, ${life})`;
      return {Shell: set, Go, ...http.put(key, null, value, ttl)};
    }
    return {
      Shell: `${set} --if_version ${versionOf(old)}`,
      Go: txn(key, old, ttl === null ? `ReplaceMutation(${pair})` : `PutMutation(${pair}, ${life})`),
      ...http.put(key, versionOf(old), value, ttl === null ? old.ttl : ttl, ttl === null),
    };
  },
  del(key, old) {
    const del = `del ${each(key, quote, ' ')}`;
    if (!records.isConditional(key)) {
      return {Shell: del, Go: `err = table.Del(ctx, nil, ${go(key[1])})`, ...http.del(key, null)};
    }
    return {
      Shell: `${del} --if_version ${versionOf(old)}`,
      Go: txn(key, old, `DeleteMutation(${go(key[1])})`),
      ...http.del(key, versionOf(old)),
    };
  },
};

const txn = ([hash, sort], old, mutation) =>
  `result, err := table.Txn(${go(hash)}).\n\tIf(client.HasVersion(${go(sort)}, ${versionOf(old)})).\n\tThen(client.${mutation}).\n\tCommit(ctx)`;

// Oxia's Python client has neither TLS nor logins.
const openOxia = ({table, node, secured}) =>
  (secured ? {} : {Python: `import oxia\nclient = oxia.Client("${node}", namespace=${table})`});

const ordered = {
  keys: ['Key'],
  filters: ['From key', 'Below key', 'By index'],
  forms: ['text', 'json', 'hex'], version: 'Version',
  caution: 'This write removes the record from its secondary indexes and detaches it from its session, if it has any.',
  scan: ([from, to, index]) => `scan ${word(from)} ${word(to)}` + flag('--index', index),
  record: r => ({...r, key: [bytesOf(r.key)], name: [r.key]}),
  open: place => ({Go: openInGo(place), ...openOxia(place)}),
  isConditional: () => true,
  get: ([key]) => ({
    Shell: `get ${quote(key)}`,
    Go: `record, err := table.Ordered().Get(ctx, ${quote(key)})`,
    Python: `_, value, version = client.get(${string(key)})`,
  }),
  put: ([key], old, value) => ({
    Shell: `set ${quote(key)} ${quote(value)} ${old ? '--if_version ' + versionOf(old) : '--new'}`,
    Go: `version, err := table.Ordered().Put(ctx, ${quote(key)}, ${go(value)}, client.${old ? `IfVersion(${versionOf(old)})` : 'IfNew'})`,
    Python: `client.put(${string(key)}, ${python(value)}, expected_version_id=${old ? versionOf(old) : 'oxia.EXPECTED_RECORD_DOES_NOT_EXIST'})`,
  }),
  del: ([key], old) => ({
    Shell: `del ${quote(key)} --if_version ${versionOf(old)}`,
    Go: `err = table.Ordered().Delete(ctx, ${quote(key)}, client.IfVersion(${versionOf(old)}))`,
    Python: `client.delete(${string(key)}, expected_version_id=${versionOf(old)})`,
  }),
};

// binKey writes a set and a key for the shell, where quotes would turn digest:… and int:… into plain text.
const binKey = ([set, key]) => `${quote(set)} ${/^(digest:[0-9a-f]{40}|int:-?\d+)$/.test(textOf(key)) ? textOf(key) : quote(key)}`;

const bins = {
  keys: ['Set', 'Key'],
  filters: ['Set', 'Key is'],
  forms: ['json'], version: 'Generation', expires: true, permanentWithoutTTL: true,
  group: r => r.set && [r.set, ''],
  scan: ([set]) => `bins scan ${word(set)}`,
  lookup: ([set, key]) => key && `bins get ${binKey([set, key].map(bytesOf))}`,
  record: r => ({
    set: r.set, key: [r.set, 'digest:' + r.digest].map(bytesOf), name: [r.set, r.key === null ? r.digest : JSON.stringify(r.key)],
    value: {utf8: JSON.stringify(r.bins, null, 2)}, version: r.generation, expires: r.expires,
  }),
  open: aerospike.open,
  isConditional: () => true,
  sameValue: (a, b) => editedBins(textOf(a), textOf(b)).length === 0,
  get: key => ({Shell: `bins get ${binKey(key)}`, ...aerospike.get(key)}),
  put(key, old, value, ttl) {
    const edits = editedBins(old ? old.value.utf8 : '{}', textOf(value)), life = ttl === null ? 'keep' : ttl ? ttl + 's' : 'never';
    return {
      Shell: `bins operate ${binKey(key)} ${each(edits, operation, ' ') || 'touch'} --ttl ${life} --if_generation ${versionOf(old)}`,
      ...aerospike.put(key, versionOf(old), edits, ttl),
    };
  },
  del: (key, old) => ({Shell: `bins del ${binKey(key)} --if_generation ${versionOf(old)}`, ...aerospike.del(key, versionOf(old))}),
};

const operation = ([name, value]) => (value === null ? 'remove ' + word(name) : 'write ' + word(name + '=' + JSON.stringify(value)));

// editedBins gives name and new value of the bins that differ: a write touches no others.
function editedBins(oldText, newText) {
  if (!JSON.rawJSON) throw new Error('This browser would round large numbers in JSON: use a newer browser.');
  if (!newText.trimStart().startsWith('{')) throw new Error('Enter a JSON object with one field per bin, such as {"name": "Ada"}.');
  const [before, after] = [oldText, newText].map(text => new Map(Object.entries(parseExactly(text))));
  const json = (all, name) => JSON.stringify(all.get(name) ?? null);
  const edited = [...new Set([...before.keys(), ...after.keys()])].filter(name => json(before, name) !== json(after, name));
  if (edited.some(name => name.includes('='))) throw new Error('A bin with = in its name cannot be edited here.');
  return edited.map(name => [name, after.get(name) ?? null]);
}

export const models = {records, ordered, bins};
