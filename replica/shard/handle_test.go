package shard

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/engine"
)

func TestReadersDelayTheEndOfAnEngineOnlySoLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSolo(t)
		old, err := s.Acquire()
		require.NoError(t, err)
		require.NoError(t, s.machine.RecoverFromSnapshot(bytes.NewReader(s.snapshot()), nil))
		time.Sleep(enginePatience)
		_, _, err = old.Get(recordKey("k"), nil)
		require.NoError(t, err)
		time.Sleep(2 * closingPatience)
		_, _, err = old.Get(recordKey("k"), nil)
		require.ErrorIs(t, err, engine.ErrClosed)
		require.NoDirExists(t, old.dir)

		_, err = s.Acquire()
		require.NoError(t, err)
		begin := time.Now()
		s.kill()
		require.Equal(t, closingPatience, time.Since(begin))
	})
}
