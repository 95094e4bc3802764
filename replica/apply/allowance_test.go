package apply

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/skip"
)

func (r *loggedReplica) writeUnder(h command.Header, writes ...kv.Write) []kv.Outcome {
	h.StampMS = stampAt(now)
	r.log = append(r.log, entry(h, writes...))
	return r.run(r.log[len(r.log)-1])
}

// finish continues an update as its sender does. It returns the outcomes of all steps, and the number of log entries.
func (r *loggedReplica) finish(h command.Header, list ...kv.Step) (all []kv.StepOutcome, entries int) {
	for {
		entries++
		done := r.writeUnder(h, steps(list...))[0].Steps
		last := len(done) - 1
		rest, more := list[last].Rest(&done[last])
		if !more {
			return append(all, done...), entries
		}
		all, list = append(all, done[:last]...), slices.Concat([]kv.Step{rest}, list[last+1:])
	}
}

// ownedRecords opens session 1, and gives it records with index entries.
func ownedRecords(prefix string, records, entries int) []kv.Step {
	return append([]kv.Step{{Act: kv.ActOpenSession, Session: 1}}, times(records, func(i int) kv.Step {
		s := plainStep(kv.ActPut, prefix+documentName(i))
		s.Session, s.Indexes = 1, times(entries, func(j int) kv.IndexKey {
			return kv.IndexKey{Index: []byte("i"), Key: key.AppendOrdered(nil, documentName(j))}
		})
		return s
	})...)
}

// orderedRemovals returns each kind of request that removes the index entries of ownedRecords.
func orderedRemovals(prefix string, records int) [][]kv.Step {
	each := func(act kv.Act) []kv.Step {
		return times(records, func(i int) kv.Step { return plainStep(act, prefix+documentName(i)) })
	}
	return [][]kv.Step{{rangeStep("", "z")}, {{Act: kv.ActCloseSession, Session: 1}}, each(kv.ActRemove), each(kv.ActPut)}
}

func dividedUpdates(t *testing.T) *loggedReplica {
	const level, twoRecords = int32(release.Allowances), 4000
	r := indexedReplica(t, 0)
	for _, c := range []struct {
		command.Header
		entries int
	}{
		{command.Header{Level: level}, 1},
		{command.Header{Level: level, Allowance: 3 * twoRecords}, 1},
		{command.Header{Level: level, Allowance: twoRecords}, 3},
		{command.Header{Level: level, Allowance: twoRecords, Follow: true}, 6},
		{command.Header{Level: level, Allowance: 1}, 6},
		{command.Header{Level: level - 1, Allowance: 1}, 1},
	} {
		for i, removal := range orderedRemovals("", 6) {
			r.write(steps(ownedRecords("", 6, 20)...))
			_, entries := r.finish(c.Header, removal...)
			require.Equal(t, c.entries, entries, "removal %d under %+v", i, c.Header)
			require.Zero(t, count(r.rows(), key.RowIndex)+count(r.rows(), key.RowOwned))
		}
	}
	return r
}

func neighbouringUpdates(t *testing.T) *loggedReplica {
	r, h := indexedReplica(t, 0), command.Header{Level: release.Latest}
	records := ownedRecords("", 6, 20)
	h.Allowance = uint32(6 * rowBytes(&kv.Stamps{Session: 1, Indexes: records[1].Indexes}, records[1].Key))
	small, boundary := plainStep(kv.ActPut, "z"), kv.Step{Act: kv.ActBoundary}
	r.write(steps(records...))
	outs := r.writeUnder(h, steps(small), steps(small, boundary, rangeStep("", "z"), boundary, small), steps(small))
	require.Zero(t, count(r.rows(), key.RowIndex), "a request has the whole allowance")
	require.Len(t, outs[1].Steps, 4)
	require.True(t, outs[2].Postponed)

	r.write(steps(records...))
	h.Allowance--
	r.writeUnder(h, steps(kv.Step{Act: kv.ActCloseSession, Session: 1}))
	require.Equal(t, 1, count(r.rows(), key.RowOwned))
	require.Equal(t, 1, count(r.rows(), key.RowSession), "the session closes last")
	return r
}

func sweepOfLargeValues(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 0)
	version := r.write(sized("h", "0", maxMade), sized("h", "1", 1), sized("h", "2", 1))[0].Version
	s := command.Sweep{Next: command.Pass{Done: true}, Changes: times(3, func(i int) command.Change {
		return command.Change{Key: enc("h", fmt.Sprint(i)), Index: version, WriteTimeMS: stampAt(now), Expire: now + 5}
	})}
	for _, want := range []command.Pass{{From: s.Changes[2].Key}, s.Next} {
		r.step(command.KindSweep, s.AppendTo(nil))
		pass, err := LoadPass(r.engine)
		require.NoError(t, err)
		require.True(t, want.Equal(pass))
		s.Expect = pass
	}
	r.requireStored("h", "2", "\x00", now+5)
	return r
}

func emptyCopy() kv.Write {
	copied := kv.Copied{From: []byte{0, 0}, To: key.StoredEnd, BeganMS: stampAt(now), Known: 1 << 53}
	return &kv.Duplicate{Table: 9, Slots: key.AllSlots, Copied: copied}
}

func copyOverLongKeys(t *testing.T) *loggedReplica {
	r, fitting := indexedReplica(t, 0), maxMade/len(longKey)
	r.write(mutate(longKey, documents(fitting+1, 0)...))
	require.Equal(t, enc(longKey, documentName(fitting)), r.write(emptyCopy())[0].Next)
	return r
}

// unmarkedMS is the latest time in the notes of unmarked changes.
func (r *replica) unmarkedMS() (ms uint64) {
	from, _ := txn.ProgressNotes()
	r.eachRow(NoteRow.Key(from), key.Successor(NoteRow.Key(from)), func(k []byte, _ record.Header, value []byte) {
		require.NoError(r.t, new(txn.Arrivals).Take(key.AllSlots, k[len(NoteRow.Key(nil)):], value))
		ms = max(ms, binary.BigEndian.Uint64(value))
	})
	return ms
}

func completedPages(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 16)
	copiedMS, writtenMS := stampAt(now-100), stampAt(now-1)
	page := func(from, to int) kv.Write {
		w := &kv.Duplicate{Table: 9, Slots: key.AllSlots, Track: kv.Track{On: true, UnmarkedMS: copiedMS}}
		for i := from; i < to; i++ {
			c := feed.Change{Kind: feed.Put, Key: enc(longKey, documentName(i)), Value: []byte(withIDs(1)), TimeMS: writtenMS}
			w.Page = c.AppendTo(w.Page, uint64(1+i))
		}
		return w
	}
	divided := page(1, longKeysPerEntry+2)
	require.Equal(t, kv.Incomplete, r.write(divided)[0].Status)
	require.Equal(t, kv.OK, r.write(page(0, 1))[0].Status)
	require.Equal(t, writtenMS, r.unmarkedMS(), "another page does not end the doubt")
	require.Equal(t, kv.OK, r.write(divided)[0].Status)
	require.Equal(t, copiedMS, r.unmarkedMS(), "the doubt about the copy stays")
	return r
}

// filteredByPatterns is an increment whose filter has so many patterns, none of which matches.
func filteredByPatterns(n int) kv.Write {
	const or, match, extendedWithoutCase = 17, 7, 3
	pattern := slices.Repeat([]byte("[\x00-\U0010ffff]"), 2)
	one := slices.Concat([]byte{0x94, match, extendedWithoutCase, 0xa0 | byte(len(pattern))}, pattern, []byte("\xa1\x03"))
	w := plainAdd()
	w.Filter = slices.Concat([]byte{0xdc, 0, byte(n + 1), or}, slices.Repeat(one, n))
	return w
}

func meteredPatterns(t *testing.T) *loggedReplica {
	r := indexedReplica(t, 0)
	r.write(plainAdd())
	writes := []kv.Write{filteredByPatterns(2), filteredByPatterns(60), plainAdd()}
	outs := r.write(writes...)
	require.Equal(t, row.FilteredOut, outs[0].Operated.Code)
	require.Equal(t, row.FilteredOut, outs[1].Operated.Code)
	require.True(t, outs[2].Postponed)
	outs = r.writeUnder(command.Header{Level: release.MeteredPatterns.Level() - 1}, writes...)
	require.Equal(t, bins.OK, outs[2].Operated.Code)
	return r
}

// allowanceCases are tests, and give their logs to the corpus.
var allowanceCases = []struct {
	name string
	run  func(*testing.T) *loggedReplica
}{
	{"updates", dividedUpdates}, {"neighbours", neighbouringUpdates}, {"sweep", sweepOfLargeValues},
	{"copy", copyOverLongKeys}, {"pages", completedPages}, {"patterns", meteredPatterns},
}

func TestLargeWorkIsDivided(t *testing.T) {
	skip.IfShort(t)
	for _, c := range allowanceCases {
		t.Run(c.name, func(t *testing.T) { c.run(t) })
	}
}

func allowanceLogs(t *testing.T) (logs [][][]byte) {
	for _, c := range allowanceCases {
		logs = append(logs, c.run(t).log)
	}
	return logs
}

func TestDividedUpdatesEndLikeWholeOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	whole, divided := indexedReplica(t, 0), indexedReplica(t, 0)
	contents := func(r *loggedReplica) (rows []string) {
		r.eachRow(nil, key.StoredEnd, func(k []byte, _ record.Header, value []byte) {
			if kind := key.Row(k[key.RowPrefixLen-1]); kind != key.RowChange && kind != key.RowCounters {
				rows = append(rows, string(k), string(value))
			}
		})
		return rows
	}
	for range 100 {
		list := times(8, func(int) kv.Step { return randomStep(random) })
		want, _ := whole.finish(command.Header{Level: release.Latest}, list...)
		got, _ := divided.finish(command.Header{Level: release.Latest, Allowance: 1 + random.Uint32N(500)}, list...)
		require.Equal(t, want, got)
		require.Equal(t, contents(whole), contents(divided))
	}
	require.Greater(t, len(divided.log), 2*len(whole.log))
}
