package typed

import (
	"context"

	"github.com/arionkv/arion/client"
)

// Key identifies a record.
type Key struct{ HashKey, SortKey string }

// BatchGet reads records under any number of hash keys concurrently, but not atomically. Records that do not
// exist are omitted from the result. If any other record cannot be read or decoded, BatchGet returns only an
// error.
func (t *Table[V]) BatchGet(ctx context.Context, keys []Key) (map[Key]V, error) {
	results, err := t.raw.BatchGet(ctx, rawKeys(keys))
	if err != nil {
		return nil, err
	}
	return t.decodeFound(keys, results)
}

func rawKeys(keys []Key) []client.Key {
	raw := make([]client.Key, len(keys))
	for i, k := range keys {
		raw[i] = client.Key{HashKey: []byte(k.HashKey), SortKey: []byte(k.SortKey)}
	}
	return raw
}

func (t *Table[V]) decodeFound(keys []Key, results []client.GetResult) (_ map[Key]V, err error) {
	found := make(map[Key]V, len(keys))
	for i, k := range keys {
		if results[i].Err != nil { // not found
			continue
		}
		if found[k], err = t.decode(k.HashKey, k.SortKey, results[i].Value); err != nil {
			return nil, err
		}
	}
	return found, nil
}
