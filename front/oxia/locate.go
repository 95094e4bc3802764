package oxia

import (
	"cmp"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/zeebo/xxh3"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/load"
)

// In one shard a key is one record, whatever its partition key. Behind a whole shard that record can
// lie in any partition: it is where the partition key of its first put led, or where copy_oxia found
// it. A get or a delete of the Python client carries no partition key, so every operation on a key
// begins by asking all partitions for it.

const (
	// settleTime is how long a key may be in several partitions before that is an error. It is so
	// for a moment when two servers create it at once; see parts.confirm.
	settleTime  = 500 * time.Millisecond
	settlePause = 50 * time.Millisecond
)

// instance is the record of a key in one partition.
type instance struct {
	in      *reader
	version *wire.Version
}

// location is where a key is. Both members are nil if it has no record.
type location struct {
	current *instance
	// superseded is a former record of the key, which is not shown and goes with the next write.
	superseded *instance
}

// of returns the partition to which the Go, Java and Node clients route key k.
func (p parts) of(k string) *reader { return p.at(uint32(xxh3.HashString(k))) }

// ofPython returns the partition to which the Python client routes key k when it sees them all.
func (p parts) ofPython(k string) *reader { return p.at(uint32(xxhash.Sum64String(k))) }

func (p parts) at(hash uint32) *reader { return p[key.PartitionAt(uint16(hash>>16), int32(len(p)))] }

// each calls do for all partitions concurrently, and returns the first error. do gets readers of its
// own without a reservation of memory, so it must not keep values.
func (p parts) each(do func(i int, r *reader) error) error {
	var group errgroup.Group
	group.SetLimit(maxFanOut)
	for i, r := range p {
		own := &reader{service: r.service, ctx: r.ctx, shard: r.shard}
		group.Go(panics.AsError("oxia", func() error { return do(i, own) }))
	}
	return group.Wait()
}

// instances returns the records of a key in all partitions.
func (p parts) instances(k string) ([]instance, error) {
	all := make([]instance, len(p))
	err := p.each(func(i int, r *reader) (err error) {
		all[i].in = p[i]
		all[i].version, err = r.versionOf(k)
		return err
	})
	return slices.DeleteFunc(all, func(x instance) bool { return x.version == nil }), err
}

// versionOf returns the version of a record, or nil if there is none.
func (r *reader) versionOf(k string) (*wire.Version, error) {
	c := r.newCall(r.ctx, r.shard, load.Get)
	defer r.free(c)
	c.key = append(key.AppendRow(nil, r.shard.slot(), key.RowRecord), ordered(k)...)
	var found *wire.GetResponse
	var broken error
	c.found = func(rec *kv.Record) { found, broken = keyless(rec, false) }
	err := r.outcome(c, r.run(r.ctx, c))
	return found.GetVersion(), cmp.Or(err, broken)
}

// locate finds the record of a key. It fails if several partitions have one.
func (p parts) locate(k string) (location, error) {
	for end := time.Now().Add(settleTime); ; {
		all, err := p.instances(k)
		if err != nil {
			return location{}, err
		}
		at, ok := p.resolve(k, all)
		settled := time.Now().After(end)
		if ok && (settled || !p.mayBeTakenBack(at)) {
			return at, nil
		}
		if settled || !p[0].pause(p[0].ctx, settlePause) {
			return location{}, errSeveralRecords(k, len(all))
		}
	}
}

// mayBeTakenBack reports whether a record that supersedes another is so new that it may be the work of a
// creator who has yet to see the other one.
func (p parts) mayBeTakenBack(at location) bool {
	return at.superseded != nil && at.current.version.CreatedTimestamp+uint64(settleTime.Milliseconds()) > p[0].clock.UnixMS(time.Now())
}

// resolve says which of the instances of a key is its record, and reports false if that is open.
//
// One case of two instances is decided. Earlier releases answered a put of a record that copy_oxia
// had left where Python's hash points with a second record where the others' hash points, and read that one.
func (p parts) resolve(k string, all []instance) (at location, ok bool) {
	switch len(all) {
	case 0:
		return at, true
	case 1:
		return location{current: &all[0]}, true
	case 2:
		for i := range all {
			later, copied := &all[i], &all[1-i]
			if later.in == p.of(k) && copied.in == p.ofPython(k) && later.version.ModifiedTimestamp >= copied.version.ModifiedTimestamp {
				return location{current: later, superseded: copied}, true
			}
		}
	}
	return at, false
}

func errSeveralRecords(k string, n int) error {
	return status.Errorf(codes.FailedPrecondition, "the key %q has %d records under different partition keys, and "+
		"the Python client does not specify which one to use; range_scan lists them, and delete_range without a "+
		"partition key deletes them all", k, n)
}

// get answers a get on a whole namespace. The partitions are not read from a common snapshot.
func (p parts) get(g *wire.GetRequest) (*wire.GetResponse, error) {
	if !exact(g) {
		return p.nearest(g)
	}
	for {
		at, err := p.locate(g.Key)
		if err != nil || at.current == nil {
			return notFound, err
		}
		if found, err := at.current.in.get(g); found != notFound { // or it was deleted, and may be elsewhere by now
			return found, err
		}
	}
}

// nearest answers a get with a comparison or by an index: it asks every partition for its nearest
// record and keeps the best.
func (p parts) nearest(g *wire.GetRequest) (*wire.GetResponse, error) {
	best, tied := notFound, false
	for _, r := range p {
		found, err := r.get(g)
		switch {
		case err != nil:
			return nil, err
		case found == notFound:
		case best != notFound && r.nearer(found, best) == 0:
			tied = true
		case best == notFound || (r.nearer(found, best) > 0) == wantsLargest(g, found, best):
			best, tied = found, false
		}
	}
	if !tied {
		return best, nil
	}
	found, err := p.get(&wire.GetRequest{Key: best.GetKey(), IncludeValue: g.IncludeValue})
	switch {
	case err != nil:
		return nil, err
	case found == notFound:
		return p.nearest(g)
	}
	found.Key, found.SecondaryIndexKey = best.Key, best.SecondaryIndexKey
	return found, nil
}

// wantsLargest reports whether the larger of two answers is the better one. Among records that have
// the very secondary key which was asked for, the first counts; see reader.getByIndex.
func wantsLargest(g *wire.GetRequest, a, b *wire.GetResponse) bool {
	matches := g.SecondaryIndexName != nil && a.GetSecondaryIndexKey() == g.Key && b.GetSecondaryIndexKey() == g.Key
	return g.ComparisonType == wire.KeyComparisonType_LOWER || g.ComparisonType == wire.KeyComparisonType_FLOOR && !matches
}
