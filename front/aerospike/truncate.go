package aerospike

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// truncateTimeout bounds a truncation. It leaves time for one leader election.
const truncateTimeout = 3 * time.Second

// shardsAtOnce is how many shards are truncated concurrently.
const shardsAtOnce = 64

// truncate makes the records of a set, or of a namespace, vanish. It is a write to each shard.
//
// Truncation is not atomic across shards. After a timeout some of them may have been truncated.
func (s *session) truncate(_ *view, q *question) string {
	name := q.namespace()
	right, err := s.truncateRight(name, q.keys["set"])
	if err != nil {
		return infoError(codeOf(err), err)
	}
	required := []string{"namespace", "set"}
	if q.name == "truncate-namespace" {
		required = required[:1]
	}
	if refusal := q.checkArguments(required, "lut"); refusal != "" {
		return refusal
	}
	before, err := beforeMS(q.keys["lut"], time.Now())
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	r := gate.Request{Op: load.Remove, Model: setting.ModelBins, Onward: true, Who: s.who, Needs: right, Named: []byte(name), Set: []byte(q.keys["set"])}
	var group errgroup.Group
	group.SetLimit(shardsAtOnce)
	until, to := time.Now().Add(truncateTimeout), uint32(key.SlotCount)
	// The known shards only divide the work. Where gossip misses one, the range before it is the longer.
	for _, shard := range slices.Backward(append([]route.Shard{{}}, s.front.o.Router.Shards(s.front.table(r.Named))...)) {
		slots := key.Slots{From: shard.Slots.From, To: to}
		group.Go(panics.AsError("aerospike", func() error { return s.truncateSlots(r, slots, before, until) }))
		to = slots.From
	}
	switch err := group.Wait(); {
	case err == nil, errors.Is(err, route.ErrNoTable): // of a namespace that is not there a real server says so too
		return "ok"
	case errors.Is(err, kv.ErrTimeout):
		return infoError(aerospike.Timeout, "some partitions have no leader; try again")
	default:
		return infoError(codeOf(err), err)
	}
}

// beforeMS converts the last-update time of a truncate command, in Unix nanoseconds, to kv.Drop.BeforeMS. It rounds
// down, so records that were written within that millisecond are kept. An absent time gives 0, which means now.
func beforeMS(lut string, now time.Time) (uint64, error) {
	if lut == "" {
		return 0, nil
	}
	ns, err := strconv.ParseInt(lut, 10, 64)
	switch {
	case err != nil || ns < 0:
		return 0, errors.New("lut is not a valid timestamp in nanoseconds")
	case ns/1e6 <= aerospike.ExpiryEpochUnix*1000: // 0, or a time in another unit
		return 0, errors.New("lut is before 2010; it must be in nanoseconds since 1970")
	case ns > now.UnixNano():
		return 0, errors.New("would truncate in the future")
	}
	return uint64(ns / 1e6), nil
}

// truncateSlots truncates the shards that begin in a range of slots, one after the other. A shard that is
// done is not asked again, which would delete what has been written to it since.
func (s *session) truncateSlots(r gate.Request, slots key.Slots, before uint64, until time.Time) error {
	var err error
	truncateFirst := func() (done bool) {
		d := &drop{anyCaller: anyCaller{session: s}, write: kv.Drop{Slots: slots, BeforeMS: before, Set: r.Set}}
		r.Slots = slots
		if slots.From > 0 {
			r.Stage = gate.Further
		}
		if err = s.hop(r, until, d); d.ok && d.write.Slots.To > slots.From {
			slots.From = d.write.Slots.To
			return true
		}
		if d.status == kv.Invalid {
			err = kv.ErrTooManyRules
			return true
		}
		return errors.Is(err, route.ErrNoTable) || route.IsReplaced(err) ||
			errors.Is(err, kv.ErrDenied) || errors.Is(err, kv.ErrNoSpace) || errors.Is(err, kv.ErrForbidden)
	}
	for slots.Valid() && err == nil {
		if !s.repeat(until, truncateFirst) {
			return kv.ErrTimeout
		}
	}
	return err
}

// drop is a kv.Drop on its way, and the gate's Caller.
type drop struct {
	anyCaller
	write  kv.Drop
	ok     bool
	status kv.Status
}

// Write implements gate.Caller.
func (d *drop) Write() (kv.Write, error) { return &d.write, nil }

// Written implements gate.Caller.
func (d *drop) Written(out kv.Outcome) { d.ok, d.status = out.Status == kv.OK, out.Status }
