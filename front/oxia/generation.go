package oxia

import (
	"context"
	"errors"

	"github.com/arionkv/arion/internal/generation"
	"github.com/arionkv/arion/kv"
)

// Oxia requests contain a shard ID but no namespace. When two tables are swapped, the shard IDs that clients
// have cached must stop working. A shard ID therefore also contains the generation of its table.

// generationShift is the bit offset of the generation in a shardID, above the partition and the table ID.
const generationShift = 16 + 31

func (s shardID) generation() int32 { return int32(s >> generationShift) }

// The "in" method returns s with its generation set to the given value. The generation bits of s must be zero.
func (s shardID) in(generation int32) shardID { return s | shardID(generation)<<generationShift }

// sibling returns the shard ID of another partition in the same table and generation.
func (s shardID) sibling(partition int32) shardID {
	return shardOf(s.table(), partition).in(s.generation())
}

// nameOf returns the name of a shard's table, according to this server. It returns an error from package kv if a
// client uses a shard ID from before a table swap, which it detects by the generation number in the ID. The
// server's internal calls are exempt from this check, because their shard IDs have no generation number.
func (s *service) nameOf(ctx context.Context, shard shardID) (string, error) {
	var n namespace
	var err error
	if t := s.inventory.Replicated(shard.table()); t != nil {
		n.name, n.generation = t.Name, generation.Of(t.ID, t.RouteID())
	} else {
		n, err = s.namespaceAt(ctx, shard)
	}
	switch {
	case err != nil && !errors.Is(err, errNoNamespace):
		return "", kv.ErrBusy
	case err != nil || n.generation != shard.generation() && connectionOf(ctx).Conn != nil:
		return "", s.gate.Hidden(callerOf(ctx))
	}
	return n.name, nil
}
