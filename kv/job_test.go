package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLayoutOfAJobStep(t *testing.T) {
	const stored = "\x00\x01hash of twenty bytes"
	w := &Operate{Key: []byte(stored), Mode: RemoveRecord, Level1: true, Job: &JobStep{ID: 1, Until: 2, End: JobAborted}, Ops: []byte{}}
	step := be64(1) + be32(2) + "\xf1"
	encoded := "\x10\x08\xc0\x16" + stored + step
	require.Equal(t, encoded, string(w.AppendTo(nil)))
	require.Len(t, encoded, w.Size())
	got, err := new(Decoder).Decode([]byte(encoded))
	require.NoError(t, err)
	require.Equal(t, w, got)

	require.Equal(t, w.Job, DecodeJobStep([]byte(step)))
	for _, bad := range []string{"", step[1:], step + "\x00", be64(1) + be32(2) + "\x01"} {
		require.Nil(t, DecodeJobStep([]byte(bad)))
	}
}

func TestLayoutsOfLevel2(t *testing.T) {
	const stored = "\x00\x01hash of twenty bytes"
	for encoded, w := range map[string]Write{
		"\x10\x88\x40\x16" + stored:                             &Operate{Key: []byte(stored), Mode: RemoveRecord, Level1: true, Level2: true, Ops: []byte{}},
		string(rune(KindUpdate)) + "\x00\x00\x00\x08" + be64(9): &Update{Steps: []Step{{Act: ActSkipVersions, Version: 9}}},
	} {
		require.Equal(t, encoded, string(w.AppendTo(nil)))
		require.Len(t, encoded, w.Size())
		got, err := new(Decoder).Decode([]byte(encoded))
		require.NoError(t, err)
		require.Equal(t, w, got)
	}
	require.False(t, (&Update{Steps: []Step{{Act: ActSkipVersions, Version: MaxSkippedVersion + 1}}}).Valid())
}
