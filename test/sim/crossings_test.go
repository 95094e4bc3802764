package sim

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

// The table of crossings has a row for each kind of state that a shard stores beside its records, and a column for each
// way in which data travels, and for a full disk. Each column runs once, with all kinds of state in the same shards.

// A fate is what a cell promises.
type fate bool

const (
	kept fate = true  // the state has its effect where the data has arrived
	left fate = false // it stays behind, by design
)

// A stateKind is a row.
type stateKind struct {
	name string
	// stores names its rows in the engine, as TestEveryStoredStateHasItsCrossings finds them in the source.
	stores []string
	// plant makes the state, and returns the check of its effect. Rows are planted in order, the most fleeting last.
	plant func(*crossing) func(fate)
	fates []fate // by the index in ways
}

// A way is a column.
type way struct {
	name   string
	stores []string // the state by which it works
	// prepare runs before the state is planted, and returns the journey, which sets crossing.to.
	prepare func(*crossing) (travel func())
}

var ways = []way{
	{"split", nil, (*crossing).bySplit},
	{"snapshot", []string{"stateKey"}, (*crossing).bySnapshot},
	{"backup", nil, (*crossing).byBackup},
	{"moment", nil, (*crossing).byMoment},
	{"duplication", []string{"SentKey", "NoteRow"}, (*crossing).byDuplication},
	{"switch", nil, (*crossing).bySwitch},
	{"swap", nil, (*crossing).bySwap},
	{"bulk-load", nil, (*crossing).byBulkLoad},
	{"feed", []string{"LogPrefix"}, (*crossing).byFeed},
	{"full-disk", nil, (*crossing).byFullDisk},
}

// A consumer of the feed gets records, and so nothing that only decides later writes or queries.
var stateKinds = []stateKind{
	{"index entries", []string{"indexesKey", "IndexPrefix"}, (*crossing).plantIndex,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, left, kept}},
	{"indexes of records", []string{"FieldIndexPrefix"}, (*crossing).plantRecordIndex,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, left, kept}},
	{"indexes on elements", nil, (*crossing).plantElements,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, left, kept}},
	// Archives and duplications carry only the delete.
	{"kept generations", []string{"generationRow"}, (*crossing).plantGenerations,
		[]fate{kept, kept, kept, left, left, left, kept, kept, kept, kept}},
	{"load times", []string{"loadsKey"}, (*crossing).plantLoad,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, kept, kept}},
	// Like a tombstone, it has no effect in a restored table, which no duplication has written to.
	{"swept rules", []string{"sweptKey"}, (*crossing).plantSweptRule,
		[]fate{kept, kept, left, left, kept, kept, kept, kept, kept, kept}},
	{"cached ranges", nil, (*crossing).plantCachedRanges,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, left, kept}},
	// A position means nothing in another table's feed. In a swap, a group stays with its records.
	{"consumer groups", []string{"GroupKey"}, (*crossing).plantGroup,
		[]fate{kept, kept, left, left, left, left, kept, kept, kept, kept}},
	// A restored table's feed lacks the changes before the restore, and says so.
	{"feed times", []string{"feedSinceKey"}, (*crossing).plantFeedTime,
		[]fate{kept, kept, left, left, kept, kept, kept, kept, kept, kept}},
	{"timers", []string{"timerPrefix", "detailsKey"}, (*crossing).plantTimer,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, kept, kept}},
	{"key expiries", []string{"keysExpireKey"}, (*crossing).plantKeyExpiry,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, left, kept}},
	{"receipts", []string{"ReceiptRow"}, (*crossing).plantReceipts,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, left, kept}},
	{"idempotency keys", nil, (*crossing).plantIdempotencyKey,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, left, kept}},
	// A retry goes to no other table. Its outcome is unknown if its own table no longer takes it.
	{"outcomes", []string{"OutcomeRow", "idMarksKey"}, (*crossing).plantOutcome,
		[]fate{kept, kept, kept, kept, kept, left, left, kept, kept, kept}},
	// A restore to a moment leaves out, whole, a transaction that was still locked then.
	{"locks", []string{"LockRow", "MonitorRow", "transactsKey"}, (*crossing).plantLocks,
		[]fate{kept, kept, kept, left, kept, kept, kept, kept, kept, kept}},
	{"rules", []string{"usedKey"}, (*crossing).plantRules,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, kept, kept}},
	{"wipes", []string{"dropsKey", "sweepKey"}, (*crossing).plantWipe,
		[]fate{kept, kept, kept, kept, kept, kept, kept, kept, kept, kept}},
}

// withoutCrossings is what a shard stores that says nothing about the data, with the reason.
var withoutCrossings = map[string]string{
	"InternalPrefix": "it begins all other names",
	"internalKey":    "it makes other names",
	"TxnPrefix":      "it begins the names of the TxnRows",
	"deletedRow":     "only an open transaction of Aerospike's clients reads it, and that ends with its table",
	"jobKey":         "only a running job of Aerospike's clients reads it, and that ends with its table",
}

func TestCrossings(t *testing.T) {
	skip.IfShort(t)
	for column, way := range ways {
		t.Run(way.name, func(t *testing.T) {
			var journal strings.Builder
			err := inLab(t, 1, tinyScale, &journal, func(l *lab) {
				x := newCrossing(l)
				defer x.close()
				travel := way.prepare(x)
				var checks []func(fate)
				for _, kind := range stateKinds {
					checks = append(checks, kind.plant(x))
				}
				travel()
				x.release()
				for _, wait := range []time.Duration{settleTime, formerLife} {
					l.sleep(wait)
					for row, kind := range stateKinds {
						x.row = kind.name
						checks[row](kind.fates[column])
					}
				}
			})
			require.NoError(t, err, "journal:\n%s", &journal)
		})
	}
}

// storedNames match the declarations by which apply and the engine name rows other than records.
var storedNames = []*regexp.Regexp{
	regexp.MustCompile(`(\w+) += (?:internalKey\(|slices\.Concat\(engine\.\w+Prefix)`),
	regexp.MustCompile(`func (\w+)\(.*\n?.*(?:internalKey\(|Concat\(engine\.\w+Prefix)`),
	regexp.MustCompile(`(\w+) +TxnRow = `),
	regexp.MustCompile(`(?m)^(?:var|\t) ?([A-Z]\w*Prefix) += `),
}

func TestEveryStoredStateHasItsCrossings(t *testing.T) {
	skip.IfShort(t)
	var declared []string
	files, err := filepath.Glob("../../replica/*/*.go")
	require.NoError(t, err)
	for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, pattern := range storedNames {
			for _, match := range pattern.FindAllSubmatch(source, -1) {
				declared = append(declared, string(match[1]))
			}
		}
	}
	covered := slices.Collect(maps.Keys(withoutCrossings))
	for _, w := range ways {
		covered = append(covered, w.stores...)
	}
	for _, kind := range stateKinds {
		require.Len(t, kind.fates, len(ways), "%s need a fate for each way", kind.name)
		covered = append(covered, kind.stores...)
	}
	require.ElementsMatch(t, declared, covered, "each kind of stored state needs a row in stateKinds")
}
