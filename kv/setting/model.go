package setting

import "github.com/arionkv/arion/kv/key"

// Model says what the records of a table are, and with it whose clients it is for.
type Model uint8

// The models.
const (
	ModelRecords Model = iota // hash key, sort key and value: Pegasus's clients
	ModelOrdered              // keys in order, with versions: Oxia's
	ModelBins                 // records of named values: Aerospike's
)

// SplitKey takes a stored key apart. Where the model has no hash keys, the hash key is all
// that follows the slot.
func (m Model) SplitKey(stored []byte) (hashKey, sortKey []byte, err error) {
	if m == ModelRecords {
		_, hashKey, sortKey, err = key.DecodeStored(stored)
		return hashKey, sortKey, err
	}
	if len(stored) < key.SlotLen {
		return nil, nil, key.ErrMalformed
	}
	return stored[key.SlotLen:], nil, nil
}

// KeyOrder says how an ordered table sorts its keys and those of its indexes.
type KeyOrder uint8

// The orders.
const (
	Hierarchical KeyOrder = iota // see key.AppendOrdered
	Natural                      // by bytes, see key.Flatten
)

// PythonShards says what Oxia's client for Python, which hashes keys unlike the others, is shown of an
// ordered table with several partitions.
type PythonShards uint8

// The choices.
const (
	MergedShards PythonShards = iota // one shard, with the records of all clients
	RealShards                       // a shard for each partition, as by Oxia
)
