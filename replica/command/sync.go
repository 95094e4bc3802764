package command

import "github.com/arionkv/arion/kv"

// MustSync reports whether an encoded entry has to be synced before it is acknowledged, even where logs are synced
// at intervals. That holds for an entry on which another shard or cluster acts. In a power failure each shard loses its
// own last entries, so a commit could otherwise outlast its locks, or a roll its commit.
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

// spansShards reports whether an encoded write is a part of something that involves other shards.
func spansShards(write []byte) bool {
	kind := kv.Kind(write[0])
	if kind != kv.KindKeyStep {
		return kind == kv.KindTxnStep || kind == kv.KindDuplicate
	}
	decoded, err := new(kv.Decoder).Decode(write)
	return err != nil || !decoded.(*kv.KeyStep).Alone
}
