package command

import "github.com/arionkv/arion/kv"

// MustSync reports whether an encoded log entry must be synced to disk before it is acknowledged, even if the
// log is otherwise synced only at intervals. This is required for entries that another shard or cluster acts on.
//
// In a power failure, each shard loses its unsynced entries independently. Without the sync, a transaction's
// commit could survive while its locks are lost. Likewise, a transaction's writes could be applied in one shard
// while its commit is lost in another.
func MustSync(b []byte) bool {
	e, err := decodeHeader(b)
	if err != nil || e.Kind == KindSplit || e.Kind == KindLoad {
		return true
	}
	for writes := e.Writes(); writes.Next(); {
		if len(writes.Write) > 0 && spansShards(writes.Write) {
			return true
		}
	}
	return false
}

// spansShards reports whether an encoded write is part of an operation that involves other shards.
func spansShards(write []byte) bool {
	kind := kv.Kind(write[0])
	if kind != kv.KindKeyStep {
		return kind == kv.KindTxnStep || kind == kv.KindDuplicate
	}
	decoded, err := new(kv.Decoder).Decode(write)
	return err != nil || !decoded.(*kv.KeyStep).Alone
}
