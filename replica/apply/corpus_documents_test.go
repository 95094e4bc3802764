package apply

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/command"
)

// This file generates the corpus's logs of times, computed updates, expiries in expressions, and batched changes.

// corpusTimes has each form of timestamp, the ends of the calendar, and texts that are almost timestamps.
var corpusTimes = []string{
	"2031-03-02T10:00:00Z", "2031-03-02t10:00z", "2031-03-02 10:00:00", "2031-03-02 10:00:00 UTC",
	"2031-03-02T12:00:00+02:00", "2031-03-02T04:30-0530", "2031-03-03 09:00 +23", "2031-03-02T10:00:00,5Z",
	"2031-03-02T09:59:59.9999999999Z", "2031-03-02", "2032-02-29T23:59:59.5-00:01", "2000-02-29", "2031-12-31T23:59Z",
	"1969-08-17T00:00:00.000000001Z", "0000-01-01T00:00Z", "0000-01-03", "9999-12-31T23:59:59.999999999Z",
	"0000-01-01T00:00+01", "9999-12-31T23:59-01", "2100-02-29", "2031-13-01", "2031-03-02T24:00Z",
	"2031-03-02T10:60Z", "2031-03-02T10:00:60Z", "2031-03-02T10:00+24", "2031-03-02T10:00+01:60", "2031-03-02T10Z",
	"2031-03-02T10:00:00.Z", "2031-03-02T10:00:00 ", "2031-03-02T10:00:00utc", "2031-03-02_10:00", "soon", "",
}

var timeFilters = []string{
	`at = "2031-03-02T11:00+01"`, `at != "2031-03-02T11:00+01"`, `at < "2031-03-02 10:00"`, `at <= "2031-03-02 10:00"`,
	`at > "2031-03-02T10:00:00Z"`, `at >= "2031-03-02T10:00:00Z"`, `at in ("soon", 1, "2031-03-02T05:00-05")`,
	`at between "2031-03-02T11:00+02" and "2031-03-02T10:00:00.5Z"`, `l[*] >= "2031-03-02T10:00Z"`,
	`time(at) = "2031-03-02"`, `time(at, "week") <= "2031-02-24"`, `time(at) is null`, `time(at) > $value.l[0]`,
	`exists(time($sort_key))`,
}

func timeIndexes(t *testing.T) []*fieldindex.Index {
	return []*fieldindex.Index{
		fieldIndex(t, "", "time(at)"), fieldIndex(t, "", "at"), fieldIndex(t, "", `time(l[*], "week")`, "n"),
		fieldIndex(t, "", "time($sort_key)"),
	}
}

func updateOf(sortKey, actions string, maxValue uint32) kv.Write {
	return txnOf(patchOf(sortKey, actions, maxValue))
}

func testOf(sortKey, filter string) kv.Write {
	return &kv.Txn{HashKey: []byte("h"), If: []kv.Condition{ifMatch(sortKey, filter)}}
}

// timeLog indexes, compares and rounds each of corpusTimes.
func timeLog(t *testing.T) (log [][]byte) {
	for _, x := range timeIndexes(t) {
		log = append(log, quietly(fieldStep(kv.IndexAdd, x), fieldStep(kv.IndexBuild, x)))
	}
	for _, text := range corpusTimes {
		writes := []kv.Write{put("h", text, fmt.Sprintf(`{"at":%[1]q,"l":["2031-03-02",%[1]q,7]}`, text), 0)}
		for _, filter := range timeFilters {
			writes = append(writes, testOf(text, filter))
		}
		for unit := range strings.FieldsSeq("second minute hour day week month quarter year") {
			writes = append(writes, updateOf(text, fmt.Sprintf("of.%[1]s = time(at, %[1]q)", unit), mb))
		}
		log = append(log, quietly(writes...))
	}
	return log
}

// termLog computes each kind of term, and provokes each fault of an update.
func termLog(t *testing.T) (log [][]byte) {
	deep := strings.Repeat("[", expr.MaxNesting-1) + strings.Repeat("]", expr.MaxNesting-1)
	document := `{"n":6,"h":0.50,"z":0,"nil":null,"s":"\u0041b","o":{ "l" : [1e0, 2] },"yes":true,"big":9e399,` +
		`"at":"2031-03-02T12:00:00+02:00","late":"2031-03-02 11:00Z","day":"2031-02-28","twice":1,"twice":2,` +
		`"deep":` + deep + "}"
	actions := []string{
		`rename o to p`, `rename none to n`, `rename o.l to l, s to o.s`, `n *= h + 1, h /= 4, x += $value.z`,
		`n.x = h * 2`, `twice *= 2`, `x.y = $value.deep`, `x = n * 2 append 1 to s`, `x = n * 2 add 1 to s`,
		`$expires = $value.at`, `$expires = time(day) + 0.001`, `$expires = now()`, `$expires = now() + 1ms`,
		`$expires = "1999-01-01"`, `$expires = "2152-03-01"`, `$expires = $value.s`, `$expires = $value.nil`,
		`$expires += 1h`, `$expires = min($expires, time(at) + 30d)`, `remove $expires`, `remove $expires, n`,
	}
	for _, term := range []string{
		`$value.h`, `$value.s`, `$value.o`, `$value.o.l[0]`, `$value.nil`, `$value.none`, `$value.deep`, `$hash_key`,
		`$sort_key`, `$expires`, `time($expires, "hour")`, `size(o.l)`, `size(n)`, `nocase(s)`, `nocase(h)`,
		`n + h * 2`, `n - (h - 1)`, `n / 4 / 3`, `z * -1`, `z / n`, `2 / 3`, `-200 / 3`, `2 / 3000`, `1e30 / 7`,
		`1.0000000000000001 * h`, `-1.0000000000000001 * h`, `n + none`, `nil * 2`, `none / z`, `x + n`, `x - n - 1`,
		`min(n, h)`, `max(n, 6.0)`, `min(6.0, n)`, `max(none, h)`, `max(n, nil)`, `min(nil, none)`, `max(s, "B")`,
		`max(at, late)`, `min(day, at)`, `if_not_exists(nil, $value.n)`, `if_not_exists(n, 1 / z)`, `now()`,
		`day + 1d12h`, `time(at) - n * 1m + 1ms`, `now() - 0.2500000019`, `time(nil) + 1d`, `now() + none`,
		`s + 1`, `1 * yes`, `now() + s`, `n / z`, `big * 100`, `big + h`, `1e-300 / big`, `now() + big`,
		`now() - 110000w`, `time(s)`, `n + 1d`, `min(n, s)`, `max(o, o)`,
	} {
		actions = append(actions, "x = "+term)
	}
	const notText = "\xff"
	log = [][]byte{withFeed(
		put("h", "text", "no JSON", 0), updateOf("text", `x = n * 2`, mb), updateOf("text", `$expires = now() + 1d`, mb),
		updateOf("absent", `$expires = now() + 1d`, mb), updateOf("created", `id = $sort_key`, mb),
	)}
	for _, text := range actions {
		log = append(log, withFeed(put("h", notText, document, now+100), updateOf(notText, text, mb)))
	}
	requireEveryFault(t, log)
	return log
}

func requireEveryFault(t *testing.T, log [][]byte) {
	var faults []object.Fault
	for _, out := range newReplica(t).run(log...) {
		faults = append(faults, out.TxnFault())
	}
	for f := expr.NotJSON; !strings.HasPrefix(f.String(), "fault "); f++ {
		require.True(t, slices.Contains(faults, kv.PatchFault(f)), "no update fails because %v", f)
	}
}

func documentLogs(t *testing.T) [][][]byte { return [][][]byte{slices.Concat(timeLog(t), termLog(t))} }

// computedLogs mixes such writes with the steps of indexes on times. Every other log has old values and expiry events.
func computedLogs(t *testing.T) [][][]byte {
	indexes := timeIndexes(t)
	logs := randomLogs(t, func(h *history) kv.Write {
		if h.IntN(10) == 0 {
			do := oneOf(h, kv.IndexAdd, kv.IndexAdd, kv.IndexBuild, kv.IndexBuild, kv.IndexDrop)
			return fieldStep(do, oneOf(h, indexes...))
		}
		return h.ofComputed()
	})
	return append(withDetails(t, logs[:len(logs)/2]), logs[len(logs)/2:]...)
}

// ofComputed adds computed updates, TTL flags and batches to ofTransactions.
func (h *history) ofComputed() kv.Write {
	const maxValue = 200
	hashKeys, sortKeys := []string{"", "h", "j"}, []string{"a", "doc", "2031-03-02"}
	hashKey, sortKey := oneOf(h, hashKeys...), oneOf(h, sortKeys...)
	filter := oneOf(h, oneOf(h, timeFilters...), `exists($value)`, `$expires is null`, `$expires > "2016-01-01T00:17:30Z"`)
	actions := oneOf(h,
		`n += 1`, `n *= 1.5`, `m = 1 / n`, `rename n to m`, `rename m to n`, `at = now()`, `at = time(at) + 36h`,
		`l[0] = max(at, l[0])`, `o = $value.l, p = $value.l`, `ends = $expires`, `remove $expires`, `$expires += 1s`,
		`$expires = min($expires, now() + 1.5s), n -= 1`, `$expires = $value.at`,
	)
	document := fmt.Sprintf(`{"n":%d,"at":%q,"l":[%q]}`, h.IntN(3), oneOf(h, corpusTimes...), oneOf(h, corpusTimes...))
	do := []kv.Mutation{h.withLifetime(oneOf(h,
		patchOf(sortKey, actions, maxValue), patchOf(sortKey, actions, maxValue), set(sortKey, document, 0),
		kv.Mutation{Kind: oneOf(h, kv.KindAdd, kv.KindExpire), SortKey: []byte(sortKey), Delta: 1},
	))}
	conditions := oneOf(h, nil, []kv.Condition{ifMatch(sortKey, filter)})

	var keys [][]byte
	for _, k := range hashKeys {
		keys = append(keys, enc(k, sortKey), enc(k, "b"))
	}
	batch := batchOf(filter, oneOf(h, actions, actions, ""), keys[h.IntN(len(keys)):]...)
	batch.LimitValues(maxValue)
	if h.coin() {
		for _, k := range batch.Keys {
			name := fmt.Sprintf("%v %d", k, h.index/20)
			batch.IDs = append(batch.IDs, kv.NamedID(name, oneOf[uint64](h, 2, 2, 2, 4)))
		}
	}

	other := h.ofTransactions()
	if s, ok := other.(*kv.KeyStep); ok && len(s.Parts) > 0 {
		s.Parts[0], s.MaxValue = kv.Part{HashKey: []byte("h"), If: conditions, Do: slices.Clone(do)}, maxValue
	}
	txn := &kv.Txn{HashKey: []byte(hashKey), If: conditions, Then: do}
	keyExpiry := edit("j", object.Expire, object.Timed, 2500)
	stored := put(hashKey, sortKey, document, oneOf(h, 0, h.expiry()))
	return oneOf[kv.Write](h, other, txn, txn, batch, stored, oneOf[kv.Write](h, stored, stored, keyExpiry))
}

// withLifetime gives a mutation one of the valid combinations of an expiry and its flags.
func (h *history) withLifetime(m kv.Mutation) kv.Mutation {
	if h.IntN(3) == 0 {
		return m
	}
	m.KeepExpiry = m.Kind == kv.KindPatch || (m.Kind != kv.KindExpire && h.coin())
	m.Permanent = h.coin()
	if !m.Permanent {
		m.Expire = h.sec() + 3
	}
	return m
}

// computedLimits bound the work, the size and the range of a computed update.
func computedLimits() []limitCase {
	on := func(w kv.Write, document func(n int) string) func(int) [][]byte {
		return func(n int) [][]byte { return [][]byte{quietly(put("h", "s", document(n), 0)), quietly(w)} }
	}
	repeating := func(format, text string) func(int) string {
		return func(n int) string { return fmt.Sprintf(format, strings.Repeat(text, n)) }
	}
	printing := func(format string) func(int) string { return func(n int) string { return fmt.Sprintf(format, n) } }
	nested := func(n int) string { return `{"a":` + strings.Repeat("[", n) + strings.Repeat("]", n) + "}" }
	update := func(actions string) kv.Write { return updateOf("s", actions, 1000) }
	products := strings.Join(times(20, func(i int) string { return fmt.Sprintf("b%d = size(a) * 2", i) }), ", ")
	text := repeating(`{"a":"%s"}`, "x")
	return []limitCase{
		{"computed-work", 0, mb, on(updateOf("s", products, 2*mb), text)},
		{"computed-size", 0, 900, on(update(`b = $value.a`), text)},
		{"computed-growth", 0, 900, on(update(`b = $value.a, c = $value.a, d = $value.a remove b, c, d`), text)},
		{"computed-depth", 1, expr.MaxNesting - 1, on(update(`b.c.d = $value.a`), nested)},
		{"computed-digits", 1, 200, on(update(`b = a * 7`), repeating(`{"a":%s}`, "3"))},
		{"computed-exponent", 300, 500, on(update(`b = a * 10`), printing(`{"a":1e%d}`))},
		{"computed-decimals", 300, 500, on(update(`b = a / 10`), printing(`{"a":1e-%d}`))},
		{"computed-time", 1, 1 << 39, on(update(`b = now() + a`), printing(`{"a":%d}`))},
		{"computed-expiry", 1, 1 << 32, on(update(`$expires = now() + a`), printing(`{"a":%d}`))},
		{"computed-timestamp", 1, 64, on(update(`b = time(a)`), repeating(`{"a":"2031-03-02T10:00:00.%sZ"}`, "1"))},
	}
}

// batchLimits decide where a batch stops. Each log ends by testing whether the last key has been deleted.
func batchLimits(t *testing.T) []limitCase {
	deleting := func(keys ...[]byte) kv.Write { return batchOf(`$sort_key != ""`, "", keys...) }
	last := quietly(&kv.Txn{HashKey: []byte("h"), If: []kv.Condition{when(kv.IfExists, "z", "", false)}})
	values := func(change []byte) func(int) [][]byte {
		return func(n int) [][]byte {
			return [][]byte{quietly(sized("h", "a", 3*mb), sized("h", "b", n), sized("h", "z", 0)), change, last}
		}
	}
	return []limitCase{
		{"batch-bytes", 0, 2 * mb, values(quietly(deleting(enc("h", "a"), enc("h", "b"), enc("h", "z"))))},
		{"batch-old-values", 0, 2 * mb, values(
			detailed(t, withFeed(remove("h", "a"), deleting(enc("h", "b"), enc("h", "z"))), command.OldValues),
		)},
		{"batch-index-entries", 1, 12, func(n int) [][]byte {
			log, keys := [][]byte{quietly(arrayIndexes(t, 8)...)}, [][]byte{enc("h", "z")}
			for i := range n {
				log = append(log, quietly(put("h", documentName(i), withIDs(1000), 0)))
				keys = append(keys, enc("h", documentName(i)))
			}
			return append(log, quietly(sized("h", "z", 0)), quietly(deleting(keys...)), last)
		}},
	}
}
