package group

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

func TestStartAtATime(t *testing.T) {
	const ms = 1_930_212_000_123
	for _, s := range []Start{
		StartAt(time.UnixMilli(ms)), "2031-03-02T10:00:00.123999Z", "2031-03-02T11:00:00.123+01:00",
	} {
		require.NoError(t, s.Check())
		require.EqualValues(t, ms, s.SinceMS(), s)
	}
	for _, s := range []Start{StartNow, StartOldest, StartWithCopy} {
		require.Zero(t, s.SinceMS())
	}
	for _, s := range []Start{StartAt(time.Time{}), "2031-03-02T10:00:00", "2031-03-02", "1930212000", "2h"} {
		require.ErrorIs(t, s.Check(), kv.ErrInvalid, s)
	}
}

func TestAlreadyCreated(t *testing.T) {
	groups := []Status{{Name: "g", Owner: "ada"}}
	require.True(t, (&Request{Do: Create, Group: "g"}).AlreadyCreated(groups))
	require.True(t, (&Request{Do: CreateOwned, Group: "g", Owner: "ada"}).AlreadyCreated(groups))
	require.False(t, (&Request{Do: CreateOwned, Group: "g", Owner: "bob"}).AlreadyCreated(groups))
	require.False(t, (&Request{Do: Create, Group: "other"}).AlreadyCreated(groups))
	require.False(t, (&Request{Do: Reset, Group: "g"}).AlreadyCreated(groups))
}
