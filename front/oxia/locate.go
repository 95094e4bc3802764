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

// A whole shard presents all partitions of a table to the Python client as one Oxia shard. Within one Oxia
// shard, a key identifies exactly one record, regardless of its partition key. That record can be in any
// partition: the one selected by the partition key of its first put, or the one in which copy_oxia found it.
// The Python client sends no partition key with a get or a delete, so every operation on a key starts by
// looking the key up in all partitions.

const (
	// settleTime is how long a key may exist in several partitions before this is reported as an error. A key
	// is briefly duplicated when two servers create it concurrently; see parts.confirm.
	settleTime  = 500 * time.Millisecond
	settlePause = 50 * time.Millisecond
)

// instance is the record that one partition holds for a key.
type instance struct {
	in      *reader
	version *wire.Version
}

// location is the result of looking up a key in all partitions. Both fields are nil if the key has no record.
type location struct {
	current *instance
	// superseded is an obsolete duplicate of the record in another partition. It is hidden from clients, and
	// the next write to the key deletes it.
	superseded *instance
}

// of returns the partition to which the Go, Java and Node clients route key k.
func (p parts) of(k string) *reader { return p.at(uint32(xxh3.HashString(k))) }

// ofPython returns the partition to which Oxia's Python client would route key k if the server listed the
// table's real partitions as its shards.
func (p parts) ofPython(k string) *reader { return p.at(uint32(xxhash.Sum64String(k))) }

func (p parts) at(hash uint32) *reader { return p[key.PartitionAt(uint16(hash>>16), int32(len(p)))] }

// each calls the given function for all partitions concurrently, and returns the first error. Each call gets a
// separate reader that has no memory reservation, so the function must not retain record values.
func (p parts) each(do func(i int, r *reader) error) error {
	var group errgroup.Group
	group.SetLimit(maxFanOut)
	for i, r := range p {
		own := &reader{service: r.service, ctx: r.ctx, shard: r.shard}
		group.Go(panics.AsError("oxia", func() error { return do(i, own) }))
	}
	return group.Wait()
}

// instances returns the records for key k from every partition that has one.
func (p parts) instances(k string) ([]instance, error) {
	all := make([]instance, len(p))
	err := p.each(func(i int, r *reader) (err error) {
		all[i].in = p[i]
		all[i].version, err = r.versionOf(k)
		return err
	})
	return slices.DeleteFunc(all, func(x instance) bool { return x.version == nil }), err
}

// versionOf returns the version of the record with key k, or nil if the record does not exist.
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

// locate finds the partition that holds the record for key k. It fails if several partitions still have a
// record for k after settleTime.
func (p parts) locate(k string) (location, error) {
	for end := time.Now().Add(settleTime); ; {
		all, err := p.instances(k)
		if err != nil {
			return location{}, err
		}
		at, ok := p.resolve(k, all)
		settled := time.Now().After(end)
		if ok && (settled || !p.mayBeRolledBack(at)) {
			return at, nil
		}
		if settled || !p[0].pause(p[0].ctx, settlePause) {
			return location{}, errSeveralRecords(k, len(all))
		}
	}
}

// mayBeRolledBack reports whether the current record for a key may still be deleted by the writer that created
// it. A writer checks for a duplicate of the key after creating a record, and deletes its own record if it finds
// one; see parts.confirm. The result is true if an older duplicate exists and the current record is so new that
// this check may not have happened yet.
func (p parts) mayBeRolledBack(at location) bool {
	return at.superseded != nil && at.current.version.CreatedTimestamp+uint64(settleTime.Milliseconds()) > p[0].clock.UnixMS(time.Now())
}

// resolve decides which of the instances of a key is its current record. It returns false if that is
// ambiguous.
//
// Two instances are unambiguous in one case. copy_oxia stores a record in the partition selected by the
// Python client's hash. When such a record was overwritten, earlier releases created a second record in the
// partition selected by the other clients' hash, and read that second record from then on.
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

// get serves a get across all partitions of a namespace. The partitions are not read from a common snapshot.
func (p parts) get(g *wire.GetRequest) (*wire.GetResponse, error) {
	if !exact(g) {
		return p.nearest(g)
	}
	for {
		at, err := p.locate(g.Key)
		if err != nil || at.current == nil {
			return notFound, err
		}
		// otherwise it was just deleted, and may now be in another partition
		if found, err := at.current.in.get(g); found != notFound {
			return found, err
		}
	}
}

// nearest serves a get that uses a comparison or a secondary index. It asks every partition for its nearest
// record and returns the closest of those.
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

// wantsLargest decides how to choose between two results, a and b, for request g. It returns true if the result
// with the larger key is the better match. If both records have exactly the requested secondary key, the record
// that sorts first is preferred; see reader.getByIndex.
func wantsLargest(g *wire.GetRequest, a, b *wire.GetResponse) bool {
	matches := g.SecondaryIndexName != nil && a.GetSecondaryIndexKey() == g.Key && b.GetSecondaryIndexKey() == g.Key
	return g.ComparisonType == wire.KeyComparisonType_LOWER || g.ComparisonType == wire.KeyComparisonType_FLOOR && !matches
}
