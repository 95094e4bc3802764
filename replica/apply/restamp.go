package apply

import (
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/record"
)

// correctTimes applies a command.Restamp. It rewrites records with a corrected write time, and leaves their
// contents unchanged. The change feed receives the corrected time regardless of the shard's clock, so that all
// clusters order the writes in the same way.
//
// A deleted record gets a tombstone even if no row is stored for the record. Its original tombstone was removed
// when the clock was set back, but the delete with the future timestamp still has to reach the other clusters.
func (o *op) correctTimes(body []byte) error {
	r, err := command.DecodeRestamp(body)
	if err != nil {
		return err
	}
	for _, key := range r.Keys {
		if !o.state.Slots.Owns(key) { // the shard that now owns the key resumes from an earlier cursor
			continue
		}
		o.catchUp(key)
		rec, stored, err := o.written(key)
		if err != nil {
			return err
		}
		stored = stored && o.state.Remembers(rec.Header) // otherwise the result would depend on each replica's compactions
		if stored && rec.WriteTimeMS <= r.AfterMS {
			continue
		}
		h := record.Header{Expire: o.nowSec, Index: o.version, WriteTimeMS: r.ToMS, Origin: record.Origin{Table: o.Number, Version: o.version}}
		var value []byte
		if stored && o.visible(key, &rec) && !o.dropped(key, &rec) {
			value, h.Expire, h.Exact = o.run.clone(rec.value), rec.Expire, rec.Exact
		}
		o.putForeign(key, value, h, true)
	}
	return nil
}
