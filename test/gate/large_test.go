package gate_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
)

// TestLargestValue: a value as large as the table's setting allows goes all the way,
// and one that is larger is refused with its size and the name of the setting.
func TestLargestValue(t *testing.T) {
	w := start(t)
	table, _ := w.create("t", 2, nil)
	largest, writers := setting.LargestValue, 6 // more than a partition has entries in flight
	if raceDetector {
		largest, writers = largest/4, 2 // servers are too slow for more
	}
	value := bytes.Repeat([]byte("0123456789abcdef"), largest/16)
	require.NoError(t, table.Set(w.ctx, []byte("h"), []byte("standard"), value[:1<<20]))
	err := table.Set(w.ctx, []byte("h"), []byte("s"), value[:2<<20])
	require.ErrorIs(t, err, client.ErrTooLarge)
	require.ErrorContains(t, err, "replica.max_value_size")
	require.Regexp(t, `request \(2097\d\d\d bytes\)`, err.Error())

	w.set("t", setting.MaxValueSize, fmt.Sprint(largest))
	done := make(chan error, writers)
	var sortKeys [][]byte
	for i := range writers {
		k := fmt.Append(nil, i)
		sortKeys = append(sortKeys, k)
		go func() { done <- setUntilTaken(w, table, k, value) }()
	}
	for range writers {
		require.NoError(t, <-done)
	}
	for _, k := range sortKeys {
		got, err := table.Get(w.ctx, []byte("h"), k)
		require.NoError(t, err)
		require.True(t, bytes.Equal(value, got))
	}
	for _, name := range w.c.Replicas() {
		w.c.Stop(name)
		w.c.Restart(name)
	}
	w.c.Eventually("the value after all servers have started again", func() error {
		got, err := table.Get(w.ctx, []byte("h"), sortKeys[0])
		if err == nil && !bytes.Equal(value, got) {
			t.Fatal("another value")
		}
		return err
	})
	require.ErrorIs(t, table.Set(w.ctx, []byte("h"), []byte("s"), append(value, make([]byte, 1<<20)...)), client.ErrTooLarge)
}

// TestSizeCountsMemory: what was just written has a size, though it is on no disk but
// the raft log's.
func TestSizeCountsMemory(t *testing.T) {
	w := start(t)
	table, _ := w.create("t", 2, nil)
	require.NoError(t, table.Set(w.ctx, []byte("h"), []byte("s"), make([]byte, 1<<20)))
	w.c.Eventually("a size above that of the value", func() error {
		state, err := w.admin.NodeState(w.ctx, w.c.Addr("replica1"))
		for _, r := range state.Replicas {
			if r.SizeBytes >= 1<<20 {
				return nil
			}
		}
		return errors.Join(errors.New("too small"), err)
	})
}

// setUntilTaken writes until it is acknowledged: a machine that is busy with such
// values may be slow to answer, and leaders may change.
func setUntilTaken(w *world, table *client.Table, sortKey, value []byte) error {
	for {
		err := table.Set(w.ctx, []byte("h"), sortKey, value)
		again := func(kind error) bool { return errors.Is(err, kind) }
		if !slices.ContainsFunc([]error{client.ErrBusy, client.ErrTimeout, client.ErrUnavailable, client.ErrOverloaded}, again) {
			return err
		}
	}
}
