package apply

import (
	"compress/gzip"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/test/skip"
)

// The replay corpus has logs that released builds have applied, with what each entry gave. Replicas of two releases
// share a log during an upgrade, so every later build has to give the same. Never record a folder again.
const corpusDir = "testdata/corpus"

// A recording is a log that began on an empty shard.
type recording struct {
	Tiny    bool // it was applied with tinyLimits
	Entries []recordedEntry
}

// A recordedEntry has digests of its outcomes, and of all rows after it: records, locks, feed and state.
type recordedEntry struct {
	Encoded        []byte
	Outcomes, Rows uint64
}

func (rec *recording) replica(t testing.TB) *replica {
	r := newReplica(t)
	r.Number = 1
	if rec.Tiny {
		r.limits = tinyLimits
	}
	return r
}

// discard empties a replica, which would write its rows to a file when it is closed.
func (r *replica) discard() {
	var b engine.Batch
	b.DeleteRange([]byte{0}, []byte("\xff\xff\xff\xff\xff"))
	require.NoError(r.t, r.engine.Apply(&b))
}

func digestBytes(d *xxhash.Digest, all ...[]byte) {
	for _, b := range all {
		digestValues(d, len(b))
		_, _ = d.Write(b)
	}
}

func digestValues(d io.Writer, all ...any) { _, _ = fmt.Fprintln(d, all...) }

// digestOutcomes names its fields, so that a new field changes no digest.
func digestOutcomes(outcomes []kv.Outcome) uint64 {
	d := xxhash.New()
	for _, o := range outcomes {
		digestValues(d, uint8(o.Status), o.Foreign, o.Postponed, o.Waits, o.Version, o.Sum, o.Seen, o.Shown.Asked, o.Shown.Exists)
		digestBytes(d, o.Shown.Value, o.Next, o.Results)
		for _, g := range o.Got {
			digestValues(d, g.Exists, g.Expire, g.Version, g.WriteTimeMS)
			digestBytes(d, g.Value)
		}
		for _, s := range o.Steps {
			digestValues(d, uint8(s.Status), s.Stamps, s.WriteTimeMS, s.Key, s.Session)
		}
		if b := o.Operated; b != nil {
			digestValues(d, b.Code, b.Generation, b.Expire, b.Results)
			if b.Subcode != 0 {
				digestValues(d, b.Subcode)
			}
		}
	}
	return d.Sum64()
}

func (r *replica) digestRows() uint64 {
	d := xxhash.New()
	eachRow(r.t, r.engine, engine.IterOptions{}, func(k, stored []byte) { digestBytes(d, k, stored) })
	return d.Sum64()
}

func readRecordings(t *testing.T, path string) (all []recording) {
	f, err := os.Open(path)
	require.NoError(t, err)
	defer f.Close()
	in, err := gzip.NewReader(f)
	require.NoError(t, err)
	require.NoError(t, gob.NewDecoder(in).Decode(&all))
	return all
}

func corpusFiles(t *testing.T, pattern string) []string {
	files, err := filepath.Glob(filepath.Join(corpusDir, "*", pattern))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	return files
}

func TestCorpusReplays(t *testing.T) {
	skip.IfShort(t)
	for _, path := range corpusFiles(t, "*.gz") {
		t.Run(strings.TrimPrefix(path, corpusDir+"/"), func(t *testing.T) { replay(t, readRecordings(t, path)) })
	}
}

// The sample is the first log of each file of the oldest level and of the last release.
func TestCorpusSampleReplays(t *testing.T) {
	for _, folder := range []string{"b1cd5b32", fmt.Sprint("level-", release.Minimum)} {
		paths, err := filepath.Glob(filepath.Join(corpusDir, folder, "*.gz"))
		require.NoError(t, err)
		require.NotEmpty(t, paths, "the corpus has no folder %s", folder)
		for _, path := range paths {
			t.Run(strings.TrimPrefix(path, corpusDir+"/"), func(t *testing.T) { replay(t, readRecordings(t, path)[:1]) })
		}
	}
}

func replay(t *testing.T, recordings []recording) {
	for n, rec := range recordings {
		r := rec.replica(t)
		for i, e := range rec.Entries {
			require.Equal(t, e.Outcomes, digestOutcomes(r.run(e.Encoded)), "the outcomes of entry %d in log %d", i+1, n)
			require.Equal(t, e.Rows, r.digestRows(), "the rows after entry %d in log %d", i+1, n)
		}
		r.discard()
	}
}

func TestCorpusReplaysInLongerRuns(t *testing.T) {
	skip.IfShort(t)
	for _, path := range corpusFiles(t, "random-*.gz") {
		for n, rec := range readRecordings(t, path) {
			r := rec.replica(t)
			r.Remember(NewKnown(1 << 12))
			var run [][]byte
			for i, e := range rec.Entries {
				run = append(run, e.Encoded)
				if e.Rows%7 == 0 {
					r.run(run...)
					run = nil
					require.Equal(t, e.Rows, r.digestRows(), "the rows after entry %d in log %d of %s", i+1, n, path)
				}
			}
		}
	}
}

// A new kind of entry or write fails this test until a recording has it.
func TestCorpusHasEveryKind(t *testing.T) {
	entries, writes := map[command.Kind]bool{}, map[kv.Kind]bool{}
	for _, path := range corpusFiles(t, "random-*.gz") {
		for _, rec := range readRecordings(t, path) {
			for _, recorded := range rec.Entries {
				e, err := command.Decode(recorded.Encoded)
				require.NoError(t, err)
				entries[e.Kind] = true
				for c := e.Writes(); c.Next(); {
					writes[kv.Kind(c.Write[0])] = true
				}
			}
		}
	}
	for k := command.KindWrites; !strings.HasPrefix(k.String(), "kind("); k++ {
		require.True(t, entries[k], "no entry is of kind %v", k)
	}
	source, err := os.ReadFile("../../kv/write.go")
	require.NoError(t, err)
	require.Len(t, writes, strings.Count(string(source), " Kind = "))
}

// These numbers decide what is stored too, but not within a log of a bearable length.
func TestNumbersBeyondTheCorpus(t *testing.T) {
	require.EqualValues(t, 4096, maxLoadTimes)
	require.EqualValues(t, 1<<32, lostVersions)
	require.EqualValues(t, 46, restoreBits)
	require.EqualValues(t, 16<<20, maxOldBytes)
	require.EqualValues(t, 4<<20, entryOldBytes)
	require.EqualValues(t, 40<<20, maxWriteIndexBytes)
	require.EqualValues(t, 4<<20, entryIndexBytes)
	require.EqualValues(t, 1<<20, buildIndexBytes)
	require.EqualValues(t, 128, workPerRecord)
	require.EqualValues(t, 8, parsedPerByte)
	require.EqualValues(t, 32, maxCostlyKeys)
	require.EqualValues(t, 64<<20, command.MinAllowance)
	require.EqualValues(t, 8, sharedAllowance)
	require.EqualValues(t, 32, workPerMadeByte)
	require.EqualValues(t, 2<<20, maxWholeVisits)
	require.EqualValues(t, 86_400, keepGenerationSec)
}
