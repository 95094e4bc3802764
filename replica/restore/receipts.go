package restore

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/shard"
)

// replaying returns a visitor that passes archived batches to a replica, omitting the given incomplete
// transactions. It omits their receipts too, so that a transaction's ID counts as used in the restored table
// only if the transaction's outcome is restored.
func replaying(to shard.Replayer, left txn.Incomplete, level int32) func(uint64, []byte) error {
	take := without(left, to.Take)
	if !release.SharedReceipts.In(level) {
		return take
	}
	return func(version uint64, batch []byte) error {
		if left.HashKeys && feed.MayLackReceipts(batch) {
			to.MissReceipts(feed.Stamp(batch))
		}
		err := feed.Receipts(batch, func(c *feed.Change) error {
			_, verdict, err := kv.DecodeReceipt(c.Value)
			if err == nil && !left.Lacks(verdict.Number) {
				to.TakeReceipt(version, c)
			}
			return err
		})
		if err != nil {
			return err
		}
		return take(version, batch)
	}
}
