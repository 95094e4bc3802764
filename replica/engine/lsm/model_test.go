package lsm

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// entry is a key of the model. Each stands for a megabyte of records, so that few make a large database.
type entry struct {
	key     string
	deleted bool
	expiry  uint32
	version int
}

const (
	entryBytes  = 1 << 20
	deleteBytes = entryBytes / 32
	tableBytes  = 64 * entryBytes
)

func (e entry) bytes() uint64 {
	if e.deleted {
		return deleteBytes
	}
	return entryBytes
}

// model is a database that carries out jobs as RocksDB would, and checks that they are valid.
type model struct {
	t       *testing.T
	planner Planner
	view    View
	content map[*Table][]entry
	want    map[string]entry // the latest write of each key
	rnd     *rand.Rand
	last    uint64 // number of a table
	version int

	flushed, merged, peak uint64
	reasons               map[Reason]int
}

func newModel(t *testing.T) *model {
	return &model{
		t: t, planner: Planner{TableBytes: tableBytes}, view: View{Now: time.Unix(1e9, 0)}, rnd: rand.New(rand.NewPCG(1, 2)),
		content: map[*Table][]entry{}, want: map[string]entry{}, reasons: map[Reason]int{},
	}
}

// keyOf spreads numbers evenly over the slots.
func keyOf(n int) string {
	h := uint64(n+1) * 0x9e3779b97f4a7c15
	return fmt.Sprintf("%s%d", []byte{byte(h >> 56 % 255), byte(h >> 48)}, n)
}

func (m *model) bytes() uint64 { return tables(m.view.Tables).bytes() }

func (m *model) newTable(level int, entries []entry) *Table {
	m.last++
	s := &Summary{}
	t := &Table{Number: m.last, Level: level, Smallest: entries[0].key, Largest: entries[len(entries)-1].key, Summary: s, ReadsBefore: m.view.Reads}
	for _, e := range entries {
		t.Bytes += e.bytes()
		s.Samples = append(s.Samples, Sample{crc32.ChecksumIEEE([]byte(e.key)) * 0x9e3779b1, uint32(e.bytes())})
		if e.deleted {
			s.DeleteBytes += e.bytes()
			continue
		}
		s.Records++
		s.Landmarks = append(s.Landmarks, Landmark{e.key, uint32(e.key[0])<<8 | uint32(e.key[1])})
		if e.expiry != 0 {
			s.Expiries = append(s.Expiries, Expiry{e.expiry, e.bytes()})
		}
	}
	slices.SortFunc(s.Samples, func(a, b Sample) int { return cmp.Compare(a.Hash, b.Hash) })
	slices.SortFunc(s.Expiries, func(a, b Expiry) int { return cmp.Compare(a.Sec, b.Sec) })
	s.Bytes, s.Samples = t.Bytes, s.Samples[:min(len(s.Samples), MaxSamples)]
	m.content[t] = entries
	return t
}

func inOrder(entries map[string]entry) []entry {
	return slices.SortedFunc(maps.Values(entries), func(a, b entry) int { return cmp.Compare(a.key, b.key) })
}

// flush adds a table to level 0.
func (m *model) flush(entries ...entry) {
	latest := map[string]entry{}
	for _, e := range entries {
		m.version++
		e.version = m.version
		latest[e.key], m.want[e.key] = e, e
	}
	t := m.newTable(0, inOrder(latest))
	m.view.Tables = append([]*Table{t}, m.view.Tables...)
	m.flushed += t.Bytes
	m.peak = max(m.peak, m.bytes())
}

// write flushes the entries that pick makes of the numbers below n, 32 at a time, and rests after each flush.
func (m *model) write(n int, pick func(int) entry) {
	for from := 0; from < n; from += 32 {
		var entries []entry
		for i := from; i < min(from+32, n); i++ {
			entries = append(entries, pick(i))
		}
		m.flush(entries...)
		m.rest()
	}
}

func put(n int) entry { return entry{key: keyOf(n)} }

// rest runs jobs until none is due, and returns the bytes that they wrote.
func (m *model) rest() uint64 {
	before := m.merged
	for range 1000 {
		j := m.planner.Next(m.view)
		if j == nil {
			return m.merged - before
		}
		m.run(j)
	}
	require.FailNow(m.t, "the merges do not end")
	return 0
}

func (m *model) run(j *Job) {
	inputs := tables(j.Inputs)
	bounds := &Table{Smallest: inputs.pieces()[0][0].Smallest, Largest: inputs.largest()}
	rest := tables(m.view.Tables).where(func(t *Table) bool { return !slices.Contains(inputs, t) })
	require.Len(m.t, rest, len(m.view.Tables)-len(inputs), "inputs are live tables")
	latest := map[string]entry{}
	for _, t := range inputs {
		require.LessOrEqual(m.t, t.Level, j.Level)
		for _, e := range m.content[t] {
			if e.version > latest[e.key].version {
				latest[e.key] = e
			}
		}
		delete(m.content, t)
	}
	oldest := !slices.ContainsFunc(rest.in(j.Level+1, LastLevel), bounds.overlaps)
	var outputs tables
	var open []entry
	var openBytes uint64
	finish := func() {
		if len(open) > 0 {
			outputs, open, openBytes = append(outputs, m.newTable(j.Level, open)), nil, 0
		}
	}
	for _, e := range inOrder(latest) {
		slot := uint32(e.key[0])<<8 | uint32(e.key[1])
		if owned := m.view.Owned; e.expiry != 0 && e.expiry < m.view.Clock || owned.Valid() && (slot < owned.From || slot >= owned.To) {
			e.deleted, e.expiry = true, 0
			if m.want[e.key].version == e.version {
				m.want[e.key] = e
			}
		}
		if e.deleted && oldest {
			continue
		}
		if len(open) > 0 && (openBytes >= tableBytes || slices.ContainsFunc(j.Cuts, (&Table{Smallest: open[0].key, Largest: e.key}).straddles)) {
			finish()
		}
		open, openBytes = append(open, e), openBytes+e.bytes()
	}
	finish()
	m.merged += outputs.bytes()
	m.peak = max(m.peak, m.bytes()+outputs.bytes())
	m.reasons[j.Reason]++
	m.view.Tables = slices.SortedStableFunc(slices.Values(slices.Concat(rest, outputs)), func(a, b *Table) int { return cmp.Compare(a.Level, b.Level) })
	for _, piece := range tables(m.view.Tables).in(j.Level, j.Level).pieces() {
		require.Len(m.t, piece, 1, "tables of level %d overlap", j.Level)
	}
	m.planner.Done(j, true, m.view.Now)
}

// requireRight looks for each key from the top, as a read does.
func (m *model) requireRight() {
	found := map[string]entry{}
	for _, t := range slices.Backward(m.view.Tables) {
		for _, e := range m.content[t] {
			found[e.key] = e
		}
	}
	for key, want := range m.want {
		if got, there := found[key]; got != want && (there && !got.deleted || !want.deleted) {
			require.FailNow(m.t, "wrong version", "%q is %+v, want %+v", key, got, want)
		}
	}
}

// runs counts what a read looks into.
func (m *model) runs() int {
	all := tables(m.view.Tables)
	return len(all.in(0, 0)) + len(all.in(1, LastLevel).levels())
}
