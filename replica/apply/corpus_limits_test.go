package apply

import (
	"bytes"
	"fmt"
	"slices"
	"sort"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

// A limitCase is a log that depends on a number, and takes another course once that number has passed a limit of apply.
// The corpus has the two logs next to the limit, so it notices a change by one byte or record in either direction.
type limitCase struct {
	name     string
	from, to int // enclose the limit
	log      func(n int) [][]byte
}

func (l limitCase) bothSides(t *testing.T) [][][]byte {
	below := course(t, l.log(l.from))
	require.NotEqual(t, below, course(t, l.log(l.to)), "no limit lies between the two numbers")
	n := l.from + sort.Search(l.to-l.from, func(i int) bool { return course(t, l.log(l.from+i)) != below })
	t.Logf("the course changes at %d", n)
	return [][][]byte{l.log(n - 1), l.log(n)}
}

// course describes how the last write of a log has ended, and what has become of the hash key "h". It has no sizes.
func course(t *testing.T, log [][]byte) string {
	r := new(recording).replica(t)
	defer r.discard()
	var out kv.Outcome
	for _, e := range log {
		outcomes := r.run(e)
		out = outcomes[len(outcomes)-1]
	}
	rule, _ := r.State().Deferred.Oldest(enc("h", ""))
	text := fmt.Sprint(out.Status, out.Postponed, out.Next != nil, rule != nil, rule != nil && rule.Final, r.State().DeletesFrom > 0)
	for _, s := range out.Steps {
		text += fmt.Sprint(s.Status, s.Key != nil)
	}
	if out.Operated != nil {
		text += fmt.Sprint(out.Operated.Code)
	}
	if v, err := kv.DecodeVerdict(out.Results); err == nil {
		return text + fmt.Sprint(v.Status, len(v.Results))
	}
	return text + kv.VerdictOn(out.Results, false).Status.String()
}

const mb = 1 << 20

func quietly(writes ...kv.Write) []byte {
	return entry(command.Header{Level: release.Latest, StampMS: stampAt(now)}, writes...)
}

func withFeed(writes ...kv.Write) []byte {
	return entry(command.Header{Level: release.Latest, StampMS: stampAt(now), Follow: true}, writes...)
}

func sized(hashKey, sortKey string, n int) kv.Write {
	return &kv.Put{Key: enc(hashKey, sortKey), Value: make([]byte, n)}
}

func filled(hashKey string, fields int) kv.Write {
	return mutate(hashKey, times(fields, func(i int) kv.Mutation { return set(string([]byte{byte(i >> 8), byte(i)}), "", 0) })...)
}

func times[T any](n int, item func(i int) T) (all []T) {
	for i := range n {
		all = append(all, item(i))
	}
	return all
}

func repeated[T any](n int, item T, then ...T) []T {
	return append(slices.Repeat([]T{item}, n), then...)
}

func doing(hashKey string, do ...kv.Mutation) kv.Part {
	return kv.Part{HashKey: []byte(hashKey), Do: do}
}

func limitCases(t *testing.T) []limitCase {
	return slices.Concat(
		lazyLimits(), workLimits(), countLimits(), computedLimits(), batchLimits(t), wholeEditLimits(), binLimits(),
	)
}

var (
	expireOp = object.AppendOp(nil, object.Expire, object.Timed, 60_000)
	deleteOp = bareOp(object.Delete)
)

func lazyRanges(n int) kv.Write {
	return &kv.Txn{HashKey: []byte("h"), Lazy: true, Then: repeated(n, removeRange("", ""))}
}

// lazyLimits decide whether a write leaves a rule, and how far a step takes it.
func lazyLimits() []limitCase {
	fields := func(then ...[]byte) func(int) [][]byte {
		return func(n int) [][]byte { return append([][]byte{quietly(filled("h", n))}, then...) }
	}
	size := func(second int, then ...[]byte) func(int) [][]byte {
		return func(n int) [][]byte {
			return append([][]byte{quietly(sized("h", "a", n), sized("h", "b", second))}, then...)
		}
	}
	step := func(short bool) []byte {
		return other(command.KindRewrite, now, command.Rewrite{Short: short, Prefix: enc("h", "")}.AppendTo(nil))
	}
	expire, remove := editOf("h", expireOp)[0], withFeed(editOf("h", deleteOp)...)
	lazyStep, pipeline := keyStepOf(kv.KeyCommit, partOf("h", expireOp)), keyStepOf(kv.KeyCommit, partOf("h", expireOp))
	lazyStep.Lazy, pipeline.Pipeline = true, true
	return []limitCase{
		{"delete-records", 2000, 2100, fields(remove)},
		{"range-records", 2000, 2100, fields(withFeed(lazyRanges(1)))},
		{"commit-delete-records", 2000, 2100, fields(withFeed(commitOf(partOf("h", deleteOp))...))},
		{"expire-records", 200, 300, fields(quietly(expire))},
		{"expire-records-with-feed", 2000, 2100, fields(withFeed(expire))},
		{"commit-expire-records", 4000, 4200, fields(quietly(lazyStep))},
		{"pipeline-expire-records", 200, 300, fields(quietly(pipeline))},
		{"step-records", 4000, 4200, fields(remove, step(false), step(false))},
		{"short-step-records", 2500, 2600, fields(remove, step(true), step(false))},
		{"delete-bytes", 4*mb - 256, 4 * mb, size(0, remove)},
		{"range-bytes", 4*mb - 256, 4 * mb, size(0, withFeed(lazyRanges(1)))},
		{"expire-bytes", mb - 256, mb, size(0, quietly(expire))},
		{"step-bytes", mb - 256, mb, size(4*mb, remove, step(false))},
		{"lazy-ranges", 1, 32, func(n int) [][]byte { return fields(withFeed(lazyRanges(n)))(2049) }},
		{"full-bucket", 60, 70, func(n int) [][]byte { return append(neighbours(n), quietly(filled("h", 257), expire)) }},
		{"crowded-bucket", 10, 20, func(n int) [][]byte {
			return slices.Concat(fields(quietly(expire))(600), neighbours(n), [][]byte{step(true)})
		}},
	}
}

// neighbours gives a rule to each of n hash keys that share their bucket with "h".
func neighbours(n int) (log [][]byte) {
	var writes []kv.Write
	for i := 0; len(writes) < 2*n; i++ {
		if k := fmt.Sprint(i); enc(k, "")[1]%64 == enc("h", "")[1]%64 {
			writes = append(writes, filled(k, 257), editOf(k, expireOp)[0])
		}
	}
	for some := range slices.Chunk(writes, 16) { // further rules would be postponed
		log = append(log, quietly(some...))
	}
	return log
}

// workLimits bound the bytes that a write reads, changes or returns.
func workLimits() []limitCase {
	values := func(last ...kv.Write) func(int) [][]byte {
		return func(n int) [][]byte {
			return [][]byte{quietly(sized("v", "a", mb), sized("v", "n", n), filled("h", 2)), withFeed(last...)}
		}
	}
	checks := func(n int) kv.Part {
		return kv.Part{HashKey: []byte("v"), If: repeated(n, when(kv.IfExists, "a", "", false), when(kv.IfExists, "n", "", false))}
	}
	gets := func(n int) []kv.Mutation { return repeated(n, get("a"), get("n")) }
	walks := partOf("h", append(settingEach(fieldNames(0, 40)), bareOp(object.CountFields)...))
	unmetered := keyStepOf(kv.KeyCommit, checks(63), walks)
	unmetered.Metered = false
	receipt := keyStepOf(kv.KeyCommit, doing("v", get("n")))
	receipt.Receipt, receipt.Verdict = make([]byte, kv.DigestLen), (&kv.Verdict{Results: make([]kv.PartResult, 1)}).AppendTo(nil)
	long := strings.Repeat("k", 1<<15-64)
	return []limitCase{
		{"step-work", mb - 2, mb + 2, values(commitOf(checks(63))...)},
		{"range-cost", 7*mb/8 - 2, 7*mb/8 + 2, values(commitOf(checks(63), doing("h", removeRange("", "")))...)},
		{"walk-cost", mb / 2, mb, values(commitOf(checks(63), walks)...)},
		{"unmetered-walk-cost", mb / 2, mb, values(unmetered)},
		{"step-results", mb - 2048, mb, values(commitOf(doing("v", gets(15)...))...)},
		{"receipt-results", 16000, 17000, values(receipt, receipt)},
		{"entry-memory", mb - 1024, mb, values(&kv.Txn{HashKey: []byte("v"), Then: gets(7)}, txnOf(get("a")))},
		{"ranges-after-much-work", mb / 2, mb, values(commitOf(checks(7), doing("h", removeRange("", "")))...)},
		{"txn-reads", mb - 2, mb + 2, values(&kv.Txn{HashKey: []byte("v"), Then: gets(31)})},
		{"edit-results", 65000, 66000, values(edit("v", object.GetFields, 0, 0, repeated(16, "a", "n")...))},
		{"edit-work", 0, mb, func(n int) [][]byte {
			w := &kv.Edit{HashKey: []byte("h"), Lazy: true, MaxValue: mb}
			w.Ops = object.AppendOp(bytes.Repeat(expireOp, 62), object.SetFields, 0, 0, []byte("n"), make([]byte, n))
			return [][]byte{quietly(filled("h", 300)), quietly(w)}
		}},
		{"effects", 1<<17 - 1, 1<<17 + 2, func(n int) [][]byte {
			return [][]byte{quietly(keyStepOf(kv.KeyLock, doing("h", repeated(n, drop(""))...)))}
		}},
		{"effect-bytes", 0, 2, func(n int) [][]byte {
			return [][]byte{quietly(keyStepOf(kv.KeyLock, doing(long, repeated(1023, drop(""), drop(long[:n]))...)))}
		}},
		{"txn-removed", 32000, 33000, func(n int) [][]byte {
			w := &kv.Txn{HashKey: []byte(long), Then: append(repeated(62, removeRange("x", "y")), removeRange("", ""))}
			return [][]byte{quietly(filled(long, 93), put(long, strings.Repeat("n", n), "", 0)), quietly(w)}
		}},
	}
}

// countLimits bound the items of a write or a shard, and how long they are kept.
func countLimits() []limitCase {
	each := func(write func(name []byte) kv.Write) func(int) [][]byte {
		return func(n int) (log [][]byte) {
			for writes := range slices.Chunk(times(n, func(i int) kv.Write { return write(fmt.Appendf(nil, "%03x", i)) }), 128) {
				log = append(log, quietly(writes...))
			}
			return log
		}
	}
	return []limitCase{
		{"step-ranges", 1, 32, func(n int) [][]byte {
			return [][]byte{quietly(commitOf(doing("h", repeated(n, removeRange("", ""))...))...)}
		}},
		{"wipes", 999, 1002, each(func(name []byte) kv.Write { return wipeName(string(name)) })},
		{"drops", 4096, 4097, each(func(name []byte) kv.Write { return &kv.Drop{Slots: key.AllSlots, Set: name} })},
		{"indexes", 255, 258, each(func(name []byte) kv.Write {
			return indexStep(kv.IndexAdd, bins.Index{Bin: string(name), Type: bins.ParticleInteger})
		})},
		{"cleared", 9999, 10002, func(n int) [][]byte {
			copied := kv.Copied{From: []byte{0, 0}, To: key.StoredEnd, BeganMS: stampAt(now)}
			return [][]byte{quietly(filled("h", n)), quietly(&kv.Duplicate{Table: 9, Slots: key.AllSlots, Copied: copied})}
		}},
		{"ordered-removed", 9998, 10002, func(n int) [][]byte {
			next := plainStep(kv.ActAppend, "q")
			next.Deltas = []uint64{1}
			return [][]byte{quietly(steps(repeated(n, next)...)), quietly(steps(rangeStep("a", "z")))}
		}},
		{"monitor-records", 4095, 4098, func(n int) [][]byte {
			open := &kv.TxnStep{Do: kv.TxnOpen, Key: make([]byte, kv.MonitorNameLen), ID: 1}
			open.Digests = slices.Concat(times(n-1, func(i int) []byte { return fmt.Appendf(nil, "%020d", i) })...)
			return [][]byte{quietly(open, &kv.TxnStep{Do: kv.TxnExtend, Key: open.Key, ID: 1, Digests: make([]byte, kv.DigestLen)})}
		}},
		{"tombstones", 1, 1 << 27, func(ms int) [][]byte {
			return [][]byte{sentEntry(now, 1, "cursor"), entry(command.Header{Level: release.Latest, StampMS: stampAt(now) + uint64(ms)}, remove("h", ""))}
		}},
	}
}

// wholeEditLimits decide whether a whole edit changes nothing.
func wholeEditLimits() []limitCase {
	const fields = 2000
	onString := func(ops []byte) func(int) [][]byte {
		return func(n int) [][]byte { return [][]byte{quietly(sized("h", "", n)), quietly(wholeEditOf(ops))} }
	}
	appendOne := object.AppendOp(nil, object.Overwrite, 0, -1, []byte("x"))
	return []limitCase{
		{"whole-edit-work", 1, mb / 2, onString(bytes.Repeat(appendOne, 200))},
		{"whole-edit-results", 1, mb / 2, onString(append(bytes.Repeat(bareOp(object.GetString), 40), appendOne...))},
		{"whole-edit-visits", maxWholeVisits/fields - 8, maxWholeVisits/fields + 1, func(n int) [][]byte {
			counts := wholeEditOf(deleting(fieldNames(1, fields-1)), bytes.Repeat(bareOp(object.CountFields), n))
			return [][]byte{quietly(wholeEditOf(settingAll(fieldNames(0, fields)))), quietly(counts)}
		}},
	}
}

// binLimits bound how long a durable delete keeps a generation, and the work after which a filter is undecided.
func binLimits() []limitCase {
	return []limitCase{
		{"bins-kept-generation", 1, 1 << 17, func(sec int) [][]byte {
			ifNew := plainAdd()
			ifNew.Mode, ifNew.Generation = kv.GenerationEqual, 1
			later := command.Header{Level: release.Latest, StampMS: stampAt(now + uint32(sec))}
			return [][]byte{quietly(plainAdd(), deleteAccount(true)), entry(later, plainAdd(), ifNew)}
		}},
		{"bins-undecided-filter", 504_000, 505_000, func(n int) [][]byte {
			isEmpty := "\x93\x01" + lettersOfS + packedText("")
			change := operateOn("a", 0, []byte(addOne))
			change.Filter = []byte("\x9f\x11" + strings.Repeat(isEmpty, 14)) // or
			stored := operateOn("a", 0, encodedOp(bins.OpWrite, bins.ParticleString, "s", strings.Repeat("a", n)))
			return [][]byte{quietly(stored), quietly(change)}
		}},
	}
}
