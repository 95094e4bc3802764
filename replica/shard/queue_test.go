package shard

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/command"
)

// See movesClock.
func TestDuplicateEndsItsEntry(t *testing.T) {
	for sender, want := range map[kv.Sender]int{kv.SenderRecords: 2, kv.SenderBins: 2, kv.SenderPegasus: 3} {
		var q queue
		for _, op := range []kv.Write{&kv.Put{}, &kv.Duplicate{Sender: sender}, &kv.Put{}} {
			q.writes = append(q.writes, write{kind: command.KindWrites, op: op})
		}
		require.Len(t, q.take(nil, 10, 1<<20), want, "sender %d", sender)
	}
}
