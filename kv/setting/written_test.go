package setting

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
)

// Servers write these settings for each other.
func TestWrittenSettingsParseBack(t *testing.T) {
	indexes := []Index{
		{Name: "by age", Index: bins.Index{Set: "users", Bin: "age", Type: bins.ParticleInteger}},
		{Name: "last", Index: bins.Index{Bin: "l", Type: bins.ParticleGeo, Of: bins.MapValues, Context: "\x92\x10\xff"}},
		{Name: "computed", Index: bins.Index{Type: bins.ParticleString, Expression: "\x93\x51\x03\xa1s"}},
		{Name: "members", Index: bins.Index{Set: "users", Of: bins.Members}},
	}
	duplications := []Duplication{{ID: math.MaxUint64, Metas: []string{"a:1", "b:1"}, Table: "t", PegasusID: maxPegasusID, NoCopy: true}}
	load := BulkLoad{ID: 2, State: LoadFailed, Error: "a \"file\"\nis damaged"}
	for _, from := range []Source{
		{}, {URL: "s3://b/p", Backup: "7", UntilMS: 9, Table: " two words"}, {URL: "/d", Backup: "7", Table: "t", SkipBad: true},
		{URL: "/d", Backup: "7", UntilMS: 9, Table: "t", Whole: true, HorizonMS: 10},
		{URL: "/d", Backup: "7", UntilMS: 9, Table: "t", Whole: true, HorizonMS: 10, AwaitRepeats: true},
		{URL: "/d", Backup: "7", UntilMS: 9, Table: "t", Whole: true, HorizonMS: 10, AwaitRepeats: true, Level: 8},
	} {
		v, err := Parse(map[string]string{
			IndexesName: IndexesText(indexes), DuplicateTo: DuplicationsText(duplications), BulkLoadName: load.String(), RestoredFrom: from.String(),
		})
		require.NoError(t, err)
		require.Equal(t, []any{indexes, duplications, load, from}, []any{v.Indexes, v.Duplicates, v.BulkLoad, v.Source})
	}
}

// Whoever may change a table's settings can write them by hand, too.
func TestWrittenSettingsAreChecked(t *testing.T) {
	const index, dup = `{"name":"x","bin":"b","type":"string"`, `{"id":1,"metas":["a:1"],"table":"t"`
	many := func(n int, object string) string { return "[" + strings.Repeat(object+"},", n-1) + object + "}]" }
	for _, c := range [][3]string{
		{IndexesName, index + "}", "not a JSON list"},
		{IndexesName, `[null]`, "needs a name"},
		{IndexesName, many(2, index), "two indexes"},
		{IndexesName, many(maxIndexes+1, index), "more than 256"},
		{IndexesName, many(1, index+`,"of":"keys"`), "mapkeys"},
		{IndexesName, many(1, index+`,"type":"float"`), "the type must be"},
		{IndexesName, many(1, index+`,"bin":"sixteen letters."`), "too long"},
		{IndexesName, many(1, index+`,"bin":"","exp":"kQ=="`), "not valid"},
		{DuplicateTo, many(2, dup), "two duplications"},
		{DuplicateTo, many(maxDuplications+1, dup), "more than 8"},
		{DuplicateTo, many(1, dup+`,"id":0`), "id, metas and table are required"},
		{DuplicateTo, many(1, dup+`,"metas":[""]`), "id, metas and table are required"},
		{DuplicateTo, many(1, dup+`,"pegasus_id":128`), "from 1 to 127"},
		{DuplicateTo, many(1, dup+`,"no_copy":true`), "no_copy requires"},
		{BulkLoadName, `{"state":"loading"}`, "with an id"},
		{BulkLoadName, `{"id":1,"state":"new"}`, "and a state"},
		{RestoredFrom, "/d 7 t", "expected four fields"},
		{RestoredFrom, "/d 7 noon t", "invalid syntax"},
	} {
		require.ErrorContains(t, Check(c[0], c[1]), c[2])
	}
}

func TestOrderedTablesBeginWithTheLargestValues(t *testing.T) {
	for want, envs := range map[int]map[string]string{
		1 << 20:      {ModelName: "bins"},
		LargestValue: {ModelName: "ordered"},
		2048:         {ModelName: "ordered", MaxValueSize: "2KB"},
	} {
		v, err := Parse(envs)
		require.NoError(t, err)
		require.Equal(t, want, v.MaxValueSize)
	}
}

// FuzzSettings: meta and replica servers agree on every value, and a refused one changes nothing.
func FuzzSettings(f *testing.F) {
	for _, text := range []string{"", "1", "-1", "null", "[{}]", "17179869184G", "3:00,25:00", "9*delay*1,9*reject*x", "a b c d"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, s := range All {
			v, err := Parse(map[string]string{s.Name: text})
			if require.Equal(t, Check(s.Name, text) == nil, err == nil, s.Name); err != nil {
				require.Equal(t, defaults, v, s.Name)
			}
		}
	})
}

func TestMostDuplications(t *testing.T) {
	var all []Duplication
	for id := range uint64(8) {
		all = append(all, Duplication{ID: id + 1, Metas: []string{"a:1"}, Table: "t"})
	}
	require.NoError(t, Check(DuplicateTo, DuplicationsText(all)))
	for _, last := range []Duplication{{ID: 8, Table: "t"}, {ID: 8, Metas: all[0].Metas}, {ID: 8, Metas: all[0].Metas, Table: "t", PegasusID: -1}} {
		all[7] = last
		require.ErrorContains(t, Check(DuplicateTo, DuplicationsText(all)), "duplication 7")
	}
}

func TestPausedLoadRunsUntilItHasEnded(t *testing.T) {
	for state, running := range map[string]bool{"staging": true, "ingesting": true, "succeeded": false, "failed": false, "cancelled": false, "cleared": false} {
		l, err := ParseBulkLoad(fmt.Sprintf(`{"id":1,"paused":true,"state":%q}`, state))
		require.NoError(t, err)
		require.Equal(t, running, l.Running(), state)

		l.ID = 0
		require.Error(t, Check(BulkLoadName, l.String()), "0 means that there never was a load")
	}
}
