package command

import "github.com/arionkv/arion/kv"

// MustSync reports whether an encoded entry must be synced before it is acknowledged, even if the log is
// otherwise synced at intervals. This applies to entries that another shard or cluster acts on. In a power
// failure, each shard loses its latest entries independently, so a transaction's commit could otherwise
// survive without its locks, or a roll forward without its commit.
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
