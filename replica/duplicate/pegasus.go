package duplicate

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/record"
)

// A cluster of Apache Pegasus is sent puts and removes, and keeps whichever arrives last. So each of
// its partitions has one request in flight at most, and after an error the page is sent again from
// its beginning, in the same order.

const (
	// pegasusTable stands in a cursor for the random number that tables of Pegasus do not have.
	pegasusTable = 1
	// pegasusBytes keeps a request well below the 1 MB that Pegasus takes in a write by default.
	pegasusBytes = 512 << 10
	// entryOverhead is more than the encoding adds to a key and a value.
	entryOverhead = 128
	// pegasusCalls bounds the partitions that a shard writes to at once.
	pegasusCalls = 32
)

var errWipe = errors.New("the table was wiped, and a wipe cannot be sent to Apache Pegasus; run dup rm, empty the " +
	"destination table, and run dup add")

// sendToPegasus is send for a cluster of Apache Pegasus.
func (s *sending) sendToPegasus(ctx context.Context, page []byte, copied bool) error {
	count, err := s.to.Partitions(ctx)
	if err != nil {
		return err
	}
	partitions, err := s.byPartition(page, int32(count), copied)
	if err != nil {
		return err
	}
	var calls errgroup.Group
	calls.SetLimit(pegasusCalls)
	for _, changes := range partitions {
		calls.Go(panics.AsError("duplication", func() error { return s.sendPartition(ctx, changes) }))
	}
	if err := calls.Wait(); err != nil {
		return err
	}
	// A request is routed by its first record, which is wrong for others once partitions are split.
	now, err := s.to.Partitions(ctx)
	if err == nil && now != count {
		err = errors.New("the destination table's partitions were split during the request")
	}
	return err
}

// byPartition groups a page's changes by destination partition, keeping their order. It skips
// changes that came from Pegasus and turns expired puts into removes. The result aliases page.
func (s *sending) byPartition(page []byte, count int32, copied bool) (map[int32][]feed.Change, error) {
	partitions, own := map[int32][]feed.Change{}, s.Source.Slots()
	nowSec := record.SecondsAt(uint64(s.runner.now().UnixMilli()))
	err := eachLast(page, func(_ uint64, c *feed.Change) error {
		switch {
		case c.Kind == feed.Wipe && !copied:
			return errWipe
		case c.Kind == feed.Wipe || !own.Owns(c.Key):
			return nil
		case c.FromPegasus: // sent back, it would overwrite what was written there since
			return nil
		case record.Header{Expire: c.Expire}.ExpiredAt(nowSec): // so are tombstones in a copy
			c.Kind, c.Value = feed.Remove, nil
		}
		hash, err := key.HashOf(c.Key[key.SlotLen:])
		index := key.PartitionIndex(hash, count)
		partitions[index] = append(partitions[index], *c)
		return err
	})
	return partitions, err
}

// sendPartition sends the changes of one partition in order, and stops at the first failure.
func (s *sending) sendPartition(ctx context.Context, changes []feed.Change) error {
	for len(changes) > 0 {
		n := fitting(changes)
		if err := s.to.DuplicateToPegasus(ctx, int8(s.To.PegasusID), changes[:n]); err != nil {
			return err
		}
		changes = changes[n:]
	}
	return nil
}

// fitting is how many of the first changes go into one request, at least one.
func fitting(changes []feed.Change) int {
	size := 0
	for i := range changes {
		if size += len(changes[i].Key) + len(changes[i].Value) + entryOverhead; size > pegasusBytes {
			return max(i, 1)
		}
	}
	return len(changes)
}
