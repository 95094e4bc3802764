package apply

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
)

var recordTo = flag.String("corpus.record", "", "the new folder of "+corpusDir+" into which TestRecordCorpus writes")

// TestRecordCorpus adds the recordings of this build to the corpus.
func TestRecordCorpus(t *testing.T) {
	if *recordTo == "" {
		t.Skip("records the replay corpus; needs -corpus.record")
	}
	record := func(name string, tiny bool, logs func(*testing.T) [][][]byte) {
		t.Run(name, func(t *testing.T) { writeRecordings(t, name, tiny, logs(t)) })
	}
	for name, write := range map[string]func(*history) kv.Write{
		"records": (*history).ofAllRecords, "transactions": (*history).ofTransactions, "bins": (*history).ofBins, "ordered": (*history).ofOrdered,
		"expressions": (*history).ofExpressions, "unhashed": (*history).ofUnhashed,
		"operations": (*history).ofOperations, "sequences": (*history).ofSequences,
		"patterns": (*history).ofPatterns, "durable-deletes": (*history).ofDurableDeletes,
	} {
		record("random-"+name, false, func(t *testing.T) [][][]byte { return randomLogs(t, write) })
	}
	record("random-lazy", true, lazyLogs)
	record("random-details", false, detailLogs)
	record("random-lazy-details", true, lazyDetailLogs)
	record("random-indexes", true, indexLogs)
	record("random-index-budgets", false, indexBudgetLogs)
	record("random-allowances", false, allowanceLogs)
	record("random-corrections", false, correctionLogs)
	record("random-documents", false, documentLogs)
	record("random-computed", false, computedLogs)
	record("random-whole-edits", true, wholeEditLogs)
	record("random-beginnings", false, beginningLogs)
	record("batches", false, func(*testing.T) [][][]byte { return [][][]byte{batchLog(quietly), batchLog(withFeed)} })
	for _, l := range limitCases(t) {
		record("limit-"+l.name, false, l.bothSides)
	}
}

func writeRecordings(t *testing.T, name string, tiny bool, logs [][][]byte) {
	var all []recording
	for _, log := range logs {
		rec := recording{Tiny: tiny}
		r := rec.replica(t)
		for _, e := range log {
			outcomes := r.run(e)
			rec.Entries = append(rec.Entries, recordedEntry{e, digestOutcomes(outcomes), r.digestRows()})
		}
		r.discard()
		all = append(all, rec)
	}
	var file bytes.Buffer
	out := gzip.NewWriter(&file)
	require.NoError(t, gob.NewEncoder(out).Encode(all))
	require.NoError(t, out.Close())
	path := filepath.Join(corpusDir, *recordTo, name+".gz")
	require.NoFileExists(t, path)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, file.Bytes(), 0o644))
}

func randomLogs(t *testing.T, write func(*history) kv.Write) (logs [][][]byte) {
	for seed := range uint64(8) {
		h, r := &history{Rand: rand.New(rand.NewPCG(seed, 2)), ms: stampAt(now)}, new(recording).replica(t)
		var log [][]byte
		for i := range 150 {
			e := h.next(r, func(h *history) kv.Write { return h.withFlags(write(h)) })
			switch {
			case i == 130 || i == 135:
				e = split(oneOf[uint32](h, 1<<14, 1<<15), int32(i))
			case i == 149:
				e = command.AppendHeader(nil, command.Header{Kind: command.KindNoop, StampMS: math.MaxUint64})
			case h.IntN(8) == 0:
				e = h.ofUpkeep(r)
			}
			// A new leader may not know the level yet. A shard that begins below it has no base, so its versions are
			// close to h.index.
			known := h.IntN(10) > 0
			if i == 0 {
				known = seed%2 == 0
			}
			if known || needsLatestLevel(t, e) {
				e = h.withIDs(t, atLatestLevel(t, e))
			}
			r.run(e)
			log = append(log, e)
		}
		logs = append(logs, log)
	}
	return logs
}

// needsLatestLevel reports whether only a leader that knows the latest level can propose an entry.
func needsLatestLevel(t *testing.T, encoded []byte) (needs bool) {
	e, err := command.Decode(encoded)
	require.NoError(t, err)
	if e.Kind == command.KindForget {
		f, err := command.DecodeForget(e.Body)
		require.NoError(t, err)
		return f.StampMS != 0
	}
	withWrites(t, encoded, func(w kv.Write) { needs = needs || version.Check(w, release.Latest-1) != nil })
	return needs
}

// withWrites returns a copy of an entry after calling change on each of its writes.
func withWrites(t *testing.T, encoded []byte, change func(kv.Write)) []byte {
	e, err := command.Decode(encoded)
	require.NoError(t, err)
	if e.Kind != command.KindWrites {
		return encoded
	}
	var writes []kv.Write
	for c := e.Writes(); c.Next(); {
		w, err := new(kv.Decoder).Decode(c.Write)
		require.NoError(t, err)
		change(w)
		writes = append(writes, w)
	}
	return entry(e.Header, writes...)
}

func atLatestLevel(t *testing.T, encoded []byte) []byte {
	e, err := command.Decode(encoded)
	require.NoError(t, err)
	e.Level, e.Allowance = release.Latest, uint32(len(encoded)%3*200) // the usual allowance, or a tiny one
	return append(command.AppendHeader(nil, e.Header), e.Body...)
}

func lazyLogs(t *testing.T) (logs [][][]byte) {
	for seed := range uint64(6) {
		w := newLazyTwins(t, rand.New(rand.NewPCG(seed, 2)), release.Latest)
		if seed%3 == 0 {
			w.duplicated, w.follow, w.mirror = true, true, map[string]shown{}
			w.both(w.foreign())
		}
		for i := range 300 {
			w.next()
			if i%3 == 0 && !w.duplicated {
				w.ms += 100
				w.transact()
			}
		}
		w.onLazy(split(1, 1))
		for i, hashKey := range twinKeys {
			w.onLazy(other(command.KindRewrite, now, command.Rewrite{Forget: i == 0, Prefix: enc(hashKey, "")}.AppendTo(nil)))
		}
		logs = append(logs, w.log)
	}
	return logs
}

// wholeEditLogs repeats two of lazyLogs with whole edits, and with batches that meet their rules and locks.
func wholeEditLogs(t *testing.T) (logs [][][]byte) {
	for _, lazy := range lazyLogs(t)[:2] {
		var log [][]byte
		for i, encoded := range lazy {
			log = append(log, withWrites(t, encoded, func(w kv.Write) {
				if e, ok := w.(*kv.Edit); ok {
					e.Whole = true
				}
			}))
			if e, err := command.Decode(encoded); err == nil && i%8 == 0 {
				log = append(log, entry(e.Header, batchOf("exists($expires)", "", enc("a", "f03"), enc("b", "f03"))))
			}
		}
		logs = append(logs, log)
	}
	large := object.AppendOp(nil, object.SetFields, 0, 0, []byte{0}, make([]byte, 100<<10))
	return append(logs, [][]byte{quietly(wholeEditOf(large, settingEach(fieldNames(0, 1000))))})
}

// beginningLogs starts shards with each kind of entry that may set a base, and continues with a feed.
func beginningLogs(*testing.T) (logs [][][]byte) {
	load := latestEntry(command.KindLoad, command.Load{Plan: State{Slots: key.AllSlots}.PlanLoad(1)}.AppendTo(nil))
	before := entry(command.Header{Level: release.Latest - 1, StampMS: stampAt(now - 5), Follow: true}, sized("h", "a", 1))
	for _, first := range [][]byte{load, before, latestEntry(command.KindNoop, nil), withFeed(sized("h", "a", 1))} {
		logs = append(logs, [][]byte{first, withFeed(sized("h", "b", 1)), quietly(remove("h", "a"))})
	}
	return logs
}

// ofDurableDeletes adds durable deletes, and filters that may be undecided, to ofBins.
func (h *history) ofDurableDeletes() kv.Write {
	const malformed, hasSmallN = "\xc1", "\x93\x05\x93\x51\x02\xa1n\x03"
	vary := func(o *kv.Operate) {
		o.Filter = oneOf(h, nil, nil, nil, []byte(oneOf(h, malformed, hasSmallN)))
		switch h.IntN(8) {
		case 0:
			o.Mode, o.Ops = kv.RemoveRecord, nil
		case 1:
			o.Mode, o.Ops = 0, encodedOp(bins.OpWrite, bins.ParticleNone, "n", "") // the last bin
		case 2:
			o.Mode, o.Ops = oneOf(h, kv.SetGeneration, kv.GenerationEqual), []byte(addOne)
			o.Generation = oneOf[uint16](h, 1, math.MaxUint16)
		}
	}
	w := h.ofBins()
	switch w := w.(type) {
	case *kv.Operate:
		vary(w)
		w.Durable = h.IntN(4) > 0
	case *kv.TxnStep:
		vary(&w.Write)
	}
	return w
}

// ofAllRecords adds conditions, the operations on objects and the writes of Apache Pegasus to ofRecords.
func (h *history) ofAllRecords() kv.Write {
	k := fmt.Sprint(h.IntN(2))
	fromPegasus := feed.Change{Kind: oneOf(h, feed.Put, feed.Remove), Key: enc("h", "a"), Value: []byte("010"), Expire: h.expiry()}
	rare := oneOf[kv.Write](h,
		edit(k, object.TypeOf, 0, 0), edit(k, object.GetString, 0, 0), edit(k, object.CountFields, 0, 0), edit(k, object.GetFields, 0, 0, "1", "2"),
		edit(k, object.FieldExpiries, 0, 0, "1"), edit(k, object.Guard, 0, object.EmptyFingerprint), edit(k, object.AddFloat, 0, 0, "", "0.1"),
		&kv.Duplicate{Sender: kv.SenderPegasus, Slots: key.AllSlots, Page: fromPegasus.AppendTo(nil, 0)},
		&kv.Wipe{Slots: key.AllSlots, WipeRule: kv.WipeRule{What: kv.WipeAll, Spare: []byte("a"), BeforeMS: h.ms - 2000}},
		h.foreign(kv.SenderRecords, feed.Change{Kind: feed.Put, Key: enc(k, "1"), Exact: object.Expiry{KeyMS: h.ms + 1500}}),
	)
	return oneOf(h, h.ofRecords(), randomWrite(h.Rand, h.sec()), randomEdit(h.Rand), rare)
}

func (h *history) coin() bool { return h.IntN(2) == 0 }

// withFlags sets each flag of a write at random.
func (h *history) withFlags(w kv.Write) kv.Write {
	if oneOf(h, false, true) {
		kv.UseLazy(w)
	}
	if h.coin() {
		kv.UseDecimal(w)
	}
	switch w := w.(type) {
	case *kv.Add:
		w.KeepPermanent = h.coin()
	case *kv.Txn:
		if len(w.HashKey) > 0 {
			w.Then = h.withMore(w.Then)
		}
	case *kv.KeyStep:
		for i := range w.Parts {
			if p := &w.Parts[i]; len(p.Do) > 0 {
				p.Do = h.withMore(p.Do)
				p.If = oneOf(h, nil, nil, []kv.Condition{when(oneOf(h, kv.IfExists, kv.IfIntLess), "a", "5", false)})
				p.If = h.withOwnCondition(p.If, string(p.Do[0].SortKey))
			}
		}
		if w.Do == kv.KeySettle {
			w.Verdict = h.verdict()
		}
		w.NoWait, w.Holds = h.coin(), h.coin()
		w.Pipeline, w.Lazy = h.coin(), h.coin()
		w.Fingerprint, w.Locked = h.Uint64N(2), oneOf(h, nil, [][]byte{[]byte("far")})
	case *kv.TxnStep:
		w.Marked = h.coin()
	case *kv.Operate:
		w.Level1 = h.coin()
		w.Level2 = w.Level1 && h.coin()
		w.Job = oneOf(h, nil, nil, &kv.JobStep{ID: h.index / 20, Until: h.sec() + 10, End: oneOf(h, 0, 0, 0, kv.JobFailed)})
		w.UserKey, w.DropUserKey = oneOf(h, nil, []byte{bins.ParticleString, 'k'}), h.IntN(8) == 0
		w.IfVersion = oneOf(h, nil, nil, nil, new(h.index-1))
		kv.LimitRecords(w, kv.RecordLimit(oneOf(h, 0, 2<<20)))
	case *kv.Update:
		w.Steps = append(w.Steps, oneOf(h, nil, nil, []kv.Step{{Act: kv.ActSkipVersions, Version: int64(h.index)}})...)
	case *kv.Duplicate:
		if w.Sender != kv.SenderPegasus && h.coin() {
			h.track(w)
		}
	}
	return w
}

func (h *history) withMore(list []kv.Mutation) []kv.Mutation {
	sortKey := []byte(oneOf(h, "a", "b"))
	return append(list, oneOf(h, nil, []kv.Mutation{{Kind: kv.KindAdd, SortKey: sortKey, Delta: 1}}, []kv.Mutation{{Kind: kv.KindPut, SortKey: sortKey, KeepExpiry: true}})...)
}

func (h *history) verdict() []byte {
	return (&kv.Verdict{Status: oneOf(h, kv.OK, kv.Late, kv.Late)}).AppendTo(nil)
}

func (h *history) track(d *kv.Duplicate) {
	d.Track = kv.Track{On: true, UnmarkedMS: h.ms - 5000, SettledMS: oneOf(h, 0, h.ms), Slots: key.AllSlots, Table: 1}
	stored := txn.MarkKey([]byte("h"))
	if d.Sender == kv.SenderBins {
		stored = fmt.Appendf(nil, "%022d", 1)
	}
	var marks feed.Writer
	marks.Reset(0)
	marks.Mark(stored, feed.Txn{ID: 1, Step: feed.Locked + feed.Step(h.IntN(4)), Deadline: h.sec(), Records: 2})
	if d.Sender == kv.SenderRecords && h.coin() {
		d.Track.Receipts, d.Track.Closed = true, h.coin()
		marks.Receipt(fmt.Appendf([]byte{0, 0}, "%020d", h.IntN(8)), kv.AppendReceipt(nil, 0, h.verdict()), h.expiry()+oneOf[uint32](h, 0, 1000))
	}
	d.Page = feed.AppendBatch(d.Page, 0, marks.Bytes())
}

// ofUpkeep returns an entry that no client causes.
func (h *history) ofUpkeep(r *replica) []byte {
	of := func(k command.Kind, body []byte) []byte {
		return append(command.AppendHeader(nil, command.Header{Kind: k, StampMS: h.ms - 1500, Follow: true}), body...)
	}
	stored, _, _ := r.stored("h", "a")
	change := command.Change{Key: enc("h", "a"), Index: stored.Index, WriteTimeMS: stored.WriteTimeMS, Expire: h.expiry()}
	forget := command.Forget{Version: max(r.State().Version(), 3) - h.Uint64N(4), StampMS: h.ms - h.Uint64N(3000)}
	return oneOf(h,
		of(command.KindForget, forget.AppendTo(nil)),
		of(command.KindNoop, nil), of(command.KindClockBack, nil), of(command.KindCompare, oneOf(h, nil, command.AppendPiece(nil, key.AllSlots))),
		of(command.KindSent, command.Sent{Duplication: 1, Cursor: oneOf(h, nil, []byte("cursor"))}.AppendTo(nil)),
		of(command.KindLoad, command.Load{Plan: oneOf(h, r.State().PlanLoad(h.index), command.LoadPlan{ID: h.index})}.AppendTo(nil)),
		of(command.KindRestamp, command.Restamp{AfterMS: h.ms - 3000, ToMS: h.ms - 4000, Keys: [][]byte{enc("h", "a")}}.AppendTo(nil)),
		of(command.KindSweep, command.Sweep{Changes: []command.Change{change}}.AppendTo(nil)),
	)
}
