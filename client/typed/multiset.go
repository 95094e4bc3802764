package typed

import (
	"context"
	"time"

	"github.com/arionkv/arion/client"
)

// MultiSet writes values under one hash key, in one atomic step. The map's keys are the sort keys. The table's default
// TTL applies, if it has one.
func (t *Table[V]) MultiSet(ctx context.Context, hashKey string, values map[string]V) error {
	return t.MultiSetTTL(ctx, hashKey, values, 0)
}

// MultiSetTTL is like MultiSet, but the records expire after ttl.
func (t *Table[V]) MultiSetTTL(ctx context.Context, hashKey string, values map[string]V, ttl time.Duration) error {
	records, err := t.encodeRecords(hashKey, values)
	if err != nil {
		return err
	}
	return t.raw.MultiSetTTL(ctx, []byte(hashKey), records, ttl)
}

// MultiSetAsync is the asynchronous version of MultiSet.
func (t *Table[V]) MultiSetAsync(ctx context.Context, hashKey string, values map[string]V) *client.Deferred[struct{}] {
	return t.MultiSetTTLAsync(ctx, hashKey, values, 0)
}

// MultiSetTTLAsync is the asynchronous version of MultiSetTTL.
func (t *Table[V]) MultiSetTTLAsync(
	ctx context.Context, hashKey string, values map[string]V, ttl time.Duration,
) *client.Deferred[struct{}] {
	records, err := t.encodeRecords(hashKey, values)
	if err != nil {
		return rejected[struct{}](ctx, t.raw, err)
	}
	return t.raw.MultiSetTTLAsync(ctx, []byte(hashKey), records, ttl)
}

func (t *Table[V]) encodeRecords(hashKey string, values map[string]V) ([]client.Record, error) {
	records := make([]client.Record, 0, len(values))
	for sortKey, value := range values {
		data, err := t.encode(hashKey, sortKey, value)
		if err != nil {
			return nil, err
		}
		records = append(records, client.Record{SortKey: []byte(sortKey), Value: data})
	}
	return records, nil
}

// Entry is a record for BatchSet. A TTL of 0 means the table's default TTL, if it has one.
type Entry[V any] struct {
	HashKey, SortKey string
	Value            V
	TTL              time.Duration
}

// BatchSet writes records under any number of hash keys concurrently, but not atomically. Its results are those of
// client.Table.BatchSet. If any value cannot be encoded, it writes nothing and returns only ErrCodec.
func (t *Table[V]) BatchSet(ctx context.Context, entries []Entry[V]) ([]error, error) {
	raw, err := t.encodeEntries(entries)
	if err != nil {
		return nil, err
	}
	return t.raw.BatchSet(ctx, raw)
}

// BatchSetAsync is the asynchronous version of BatchSet.
func (t *Table[V]) BatchSetAsync(ctx context.Context, entries []Entry[V]) *client.Deferred[[]error] {
	raw, err := t.encodeEntries(entries)
	if err != nil {
		return rejected[[]error](ctx, t.raw, err)
	}
	return t.raw.BatchSetAsync(ctx, raw)
}

func (t *Table[V]) encodeEntries(entries []Entry[V]) ([]client.Entry, error) {
	raw := make([]client.Entry, len(entries))
	for i, e := range entries {
		data, err := t.encode(e.HashKey, e.SortKey, e.Value)
		if err != nil {
			return nil, err
		}
		raw[i] = client.Entry{HashKey: []byte(e.HashKey), SortKey: []byte(e.SortKey), Value: data, TTL: e.TTL}
	}
	return raw, nil
}
