package aerospike

import (
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/key"
)

// renewal is what a read does to a record that is near its expiry, if the client wants that.
type renewal struct {
	ttl     uint32 // that its last write gave it; 0 = it is not renewed
	version uint64
	// generation is kept, so that the client can still write on the condition of what it has read.
	generation uint16
}

// renewalOf decides whether a read resets the record's TTL. It does if at most percent of the
// lifetime given by the last write remains. Reads carry that percentage in their TTL field. now is
// in seconds since key.EpochUnix.
func renewalOf(r *kv.Record, percent, now uint32) renewal {
	if percent == 0 || percent > 100 || r.Expire == 0 {
		return renewal{}
	}
	stored, _ := row.Decode(r.Value) // the read has reported a damaged one
	expiry := int64(stored.Expiry(r.Expire))
	life := expiry + key.EpochUnix - int64(r.WriteTimeMS/1000)
	if left := expiry - int64(now); left >= life || 100*left > life*int64(percent) {
		return renewal{}
	}
	return renewal{ttl: uint32(life), version: r.Version}
}

// renew resets the TTL of the records that the reads found close to expiry. Each touch is
// conditional on the version that was read. It is tried once, and its result does not affect the
// read's answer.
func (s *session) renew(reads []*command) {
	var touches []*command
	for _, c := range reads {
		if c.renewal.ttl == 0 {
			continue
		}
		t := s.front.newCommand(s)
		t.request = aerospike.Message{
			Info2: aerospike.Info2Write, TTL: c.renewal.ttl, Ops: aerospike.AppendOp(nil, bins.OpTouch, bins.ParticleNone, "", nil),
		}
		t.request.Fields, _ = c.request.Fields.Without(aerospike.FieldUserKey)
		if code := t.read(c.digest, nil); code != aerospike.OK { // as in a transaction
			t.refuse(code)
		}
		t.write.IfVersion = &c.renewal.version
		t.write.Mode, t.write.Generation = t.write.Mode|kv.SetGeneration, c.renewal.generation
		touches, c.renewal.ttl = append(touches, t), 0
	}
	if touches == nil {
		return
	}
	s.run(touches, time.Now(), 0)
	for _, t := range touches {
		s.front.release(t)
	}
}
