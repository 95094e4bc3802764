package inbound_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/inbound"
	"github.com/arionkv/arion/test/gatetest"
)

func TestProgressIsStoredOnlyWithItsPageAndForItsShard(t *testing.T) {
	n := node(t, gatetest.Options{})
	send := func(user string, w *kv.Duplicate, p toolapi.Progress) (notes []byte, _ error) {
		check, err := json.Marshal(toolapi.Check{Progress: &p})
		require.NoError(t, err)
		done := make(chan error, 1)
		n.Inbound.DuplicateChecked(gatetest.User(user), gatetest.Table, 0, w, check, func(d inbound.Duplicated, err error) {
			notes = d.Notes
			done <- err
		})
		err = <-done
		return notes, err
	}
	report := func(user string, written time.Time, slots key.Slots, version uint64) error {
		_, err := send(user, ofArion(written, "v"), toolapi.Progress{Slots: slots, History: 1, Version: version})
		return err
	}
	stored := func(sender, history uint64, slots key.Slots) int {
		empty := &kv.Duplicate{Table: sender, Slots: key.AllSlots}
		notes, err := send("dan", empty, toolapi.Progress{Slots: slots, History: history})
		require.NoError(t, err)
		var standing toolapi.Standing
		require.NoError(t, json.Unmarshal(notes, &standing))
		return int(standing.Received)
	}
	lower, upper := key.PartitionSlots(0, 2), key.PartitionSlots(1, 2)
	require.NoError(t, report("dan", time.Now(), key.AllSlots, 10))
	require.NoError(t, report("dan", time.Now(), lower, 20)) // after a split
	require.ErrorIs(t, report("dan", time.Now().Add(time.Hour), upper, 30), kv.ErrBusy)
	require.ErrorIs(t, report("bob", time.Now(), upper, 30), kv.ErrForbidden)
	require.ErrorIs(t, report("bob", time.Now(), upper, 0), kv.ErrForbidden)
	require.ErrorIs(t, report("dan", time.Now(), key.Slots{}, 30), kv.ErrInvalid)

	require.Equal(t, 20, stored(5, 1, lower))
	require.Equal(t, 10, stored(5, 1, upper))
	require.Equal(t, 10, stored(5, 1, key.AllSlots))
	require.Zero(t, stored(5, 2, lower), "the sending shard was recovered")
	require.Zero(t, stored(6, 1, lower), "another table")
}
