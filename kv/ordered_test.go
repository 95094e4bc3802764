package kv

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEncodingOfPuts(t *testing.T) {
	all := Step{
		Act: ActPut, Key: []byte("\x00\x00k"), If: 3, Session: 4, Version: 5, Modifications: 6, Identity: []byte("me"), Value: []byte("v"),
		Indexes: []IndexKey{{[]byte("i"), []byte("\x00\x00s")}, {[]byte(""), []byte("\x00\x00")}},
	}
	next := Step{
		Act: ActAppend, Key: []byte("\x00\x00q"), If: IfWhatever, Session: NoSession, Version: Drawn, Modifications: Drawn,
		Identity: []byte{}, Value: []byte{}, Deltas: []uint64{1, 0},
	}
	u := &Update{Partition: 1, Once: Once{ID: [2]uint64{1, 2}, UntilMS: 3}, Steps: []Step{all, next}}
	require.True(t, u.Valid())
	b := u.AppendTo(nil)
	require.Len(t, b, u.Size())
	got, err := new(Decoder).Decode(b)
	require.NoError(t, err)
	require.Equal(t, u, got)
	for n := range len(b) {
		if w, err := new(Decoder).Decode(b[:n]); err == nil {
			require.Equal(t, b[:n], w.AppendTo(nil))
		}
	}
}

func TestInvalidSteps(t *testing.T) {
	k := []byte("\x00\x00k")
	for name, s := range map[string]Step{
		"no act":                       {Key: k},
		"key without its levels":       {Act: ActRemove, Key: []byte("k")},
		"negative session":             {Act: ActCloseSession, Session: -1},
		"version below all meanings":   {Act: ActPut, Key: k, If: -3},
		"put with deltas":              {Act: ActPut, Key: k, Deltas: []uint64{1}},
		"sequence without deltas":      {Act: ActAppend, Key: k},
		"sequence that does not go on": {Act: ActAppend, Key: k, Deltas: []uint64{0, 1}},
		"malformed secondary key":      {Act: ActPut, Key: k, Indexes: []IndexKey{{nil, []byte{0}}}},
	} {
		require.False(t, (&Update{Steps: []Step{s}}).Valid(), name)
	}
	require.False(t, (&Update{}).Valid())
}

func TestStampsAndEvents(t *testing.T) {
	want := Stamps{Version: 300, Modifications: 2, CreatedMS: 1 << 41, Session: NoSession, Identity: []byte("me"), Indexes: []IndexKey{{[]byte("i"), []byte("k")}}}
	b := want.AppendTo(nil)
	got, value, err := CutStamps(append(b, "value"...))
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Equal(t, "value", string(value))
	e := Event{What: Modified, Version: 5, Key: []byte("k"), End: []byte{}}
	events := AppendEvent(AppendEvent(nil, &e), &e)
	first, rest, err := CutEvent(events)
	require.NoError(t, err)
	require.Equal(t, e, first)
	require.Len(t, rest, len(events)/2)
	for n := range len(b) {
		_, _, err := CutStamps(b[:n])
		require.ErrorIs(t, err, ErrStamps)
	}
}

func TestEncodingOfStepOutcomes(t *testing.T) {
	want := []StepOutcome{
		{Status: Unmet, Stamps: Stamps{Identity: []byte{}}, Key: []byte{}},
		{Stamps: Stamps{Version: 3, Session: NoSession, Identity: []byte("me")}, WriteTimeMS: 9, Key: []byte("k"), Session: 4},
	}
	b := AppendStepOutcomes(nil, want)
	got, err := CutStepOutcomes(b)
	require.NoError(t, err)
	require.Equal(t, want, got)
	_, err = CutStepOutcomes(b[:len(b)-1])
	require.ErrorIs(t, err, ErrStamps)
}

// FuzzStamps: damaged records are errors and nothing worse.
func FuzzStamps(f *testing.F) {
	f.Add((&Stamps{Indexes: []IndexKey{{[]byte("i"), []byte("k")}}}).AppendTo(nil))
	f.Fuzz(func(_ *testing.T, b []byte) {
		_, _, _ = CutStamps(b)
		_, _, _ = CutEvent(b)
		_, _ = CutStepOutcomes(b)
	})
}

func TestOnlyUnfinishedRemovalsHaveARest(t *testing.T) {
	stopped := StepOutcome{Key: []byte("m")}
	for _, c := range []struct{ step, rest Step }{
		{Step{Act: ActRemoveRange, Key: []byte("a"), End: []byte("z")}, Step{Act: ActRemoveRange, Key: []byte("m"), End: []byte("z")}},
		{Step{Act: ActCloseSession, Session: 7}, Step{Act: ActCloseSession, Session: 7}},
		{Step{Act: ActAppend}, Step{}}, // whose outcome has a key as well
	} {
		rest, more := c.step.Rest(&stopped)
		require.Equal(t, c.rest, rest)
		require.Equal(t, c.rest.Act != 0, more)
		_, more = c.step.Rest(&StepOutcome{Key: []byte{}})
		require.False(t, more)
	}
}
