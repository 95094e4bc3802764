package shard

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// entriesByHashKey counts the stored entries of all field indexes, whether or not they have expired.
func (s *solo) entriesByHashKey() map[string]int {
	counts := map[string]int{}
	entries := engine.IterOptions{Lower: engine.FieldIndexPrefix, Upper: engine.IndexesEnd}
	require.NoError(s.t, scanRecords(s.live().stored, entries, func(k, _ []byte, _ record.Header) error {
		_, hashKey, _, err := key.DecodeStored(fieldindex.RecordAt(k[engine.FieldEntryHeadLen:]))
		counts[string(hashKey)]++
		return err
	}))
	return counts
}

func indexedSolo(t *testing.T) *solo {
	declared, err := setting.ParseRecordIndexes(`[{"name":"all","paths":["$value"]}]`)
	require.NoError(t, err)
	s := newSolo(t)
	s.write(&kv.Index{Slots: key.AllSlots, Do: kv.IndexAdd, Fields: declared[0].Fields})
	return s
}

func (s *solo) setClockBack(level int32) {
	s.index++
	back := command.Header{Kind: command.KindClockBack, StampMS: soloStartMS, Level: level}
	s.update(raft.Command{Index: s.index, Cmd: command.AppendHeader(envelope{}.append(nil), back)})
	require.NoError(s.t, s.halted)
}

// setFields writes n fields, which inherit the expiry of their hash key.
func setFields(name string, n int) kv.Write {
	var fields [][]byte
	for i := range n {
		fields = append(fields, fmt.Append(nil, i), []byte("v"))
	}
	return &kv.Edit{HashKey: []byte(name), MaxValue: 100, Ops: object.AppendOp(nil, object.SetFields, 0, 0, fields...)}
}

func TestClockBackDeletesTheIndexEntriesOfTheRowsThatItDeletes(t *testing.T) {
	const minute = 60_000
	for level, want := range map[int32]map[string]int{
		release.ClockBackEntries.Level(): {"permanent": 1, "renewed": manyFields + 1},
		release.ClockBackEntries.Level() - 1: {
			"permanent": 1, "renewed": manyFields + 1, "expired": 1, "large": manyFields,
		},
	} {
		s := indexedSolo(t)
		s.write(putOf("permanent", "v"), s.expiring("expired", 1))
		s.write(fieldsOf("large"), lazily("large", object.Expire, object.Timed, 30*minute))

		// The records of this hash key are stored with an expiry that a deferred rule then extends.
		s.write(setFields("renewed", 1), lazily("renewed", object.Expire, object.Timed, minute))
		s.write(setFields("renewed", manyFields+1))
		require.Equal(t, manyFields+1, expiries(t, s.Shard, "renewed")[record.SecondsAt(s.stampMS+minute)+1])
		s.write(lazily("renewed", object.Expire, object.Timed, 600*minute))

		s.stampMS += 60 * minute
		s.update(s.entry(command.KindNoop, nil))
		s.setClockBack(level)
		require.Equal(t, want, s.entriesByHashKey(), "level %d", level)
	}
}

// A put leaves the entries of the expired record that it replaces to compactions.
func TestClockBackRevivesNoEntryOfAReplacedRecord(t *testing.T) {
	s := indexedSolo(t)
	s.write(s.expiring("replaced", 60))
	s.stampMS += 3600_000
	s.write(putOf("replaced", "7"))
	require.Equal(t, 2, s.entriesByHashKey()["replaced"])
	s.setClockBack(release.Latest)
	require.Equal(t, 1, s.entriesByHashKey()["replaced"])
}
