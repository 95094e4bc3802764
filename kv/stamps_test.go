package kv

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLayoutsInOrderedTables(t *testing.T) {
	stamps := Stamps{Version: 300, Modifications: 2, CreatedMS: 3, Session: 4, Identity: []byte("me"), Indexes: []IndexKey{{[]byte("i"), []byte("key")}}}
	const stored = "\xac\x02" + "\x02\x03\x05" + "\x02me" + "\x01" + "\x01i\x03key"
	require.Equal(t, stored, string(stamps.AppendTo(nil)))

	outcome := StepOutcome{Status: Unmet, Stamps: stamps, WriteTimeMS: 6, Key: []byte("k"), Session: 7}
	require.Equal(t, "\x03"+stored+"\x06\x01k\x07", string(AppendStepOutcomes(nil, []StepOutcome{outcome})))

	counters := be64(8) + be64(9)
	require.Equal(t, counters, string(AppendCounters(nil, 8, 9)))
	for b, want := range map[string][2]uint64{counters: {8, 9}, "": {}} {
		version, position := Counters([]byte(b))
		require.Equal(t, want, [2]uint64{version, position})
	}
}

func TestPartOfAnEventIsNone(t *testing.T) {
	b := []byte("\x04\x00\x01a\x02zz")
	e, rest, err := CutEvent(b)
	require.NoError(t, err)
	require.Equal(t, Event{What: RemovedRange, Key: []byte("a"), End: []byte("zz")}, e)
	require.Empty(t, rest)
	for n := range b {
		_, _, err := CutEvent(b[:n])
		require.ErrorIs(t, err, ErrStamps, n)
	}
}

func TestForgedNumberOfIndexKeys(t *testing.T) {
	_, _, err := CutStamps(binary.AppendUvarint(make([]byte, 5), math.MaxUint64))
	require.ErrorIs(t, err, ErrStamps)
}
