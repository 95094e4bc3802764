package api

import (
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/kv/setting"
)

// ChangeExpiries makes the restore postpone the expiry of each record that was visible at the restored moment. If
// shiftSec is 0, those records become permanent.
func (r *Restore) ChangeExpiries(shiftSec uint32) error {
	if !r.from.Whole {
		return invalid("cannot change the TTLs of records that are restored from a backup of Apache Pegasus")
	}
	if r.Saved.Model() != setting.ModelOrdered { // only its internal rows expire
		r.from.Expiries = setting.RestoredExpiries{MomentMS: r.momentMS(), ShiftSec: shiftSec}
	}
	return nil
}

// momentMS returns the time as of which the table is restored. The start of the backup counts too, because the clock of
// an idle shard can be long behind it.
func (r *Restore) momentMS() uint64 {
	if r.from.UntilMS != 0 {
		return r.from.UntilMS
	}
	began, _ := plan.Began(r.from.Backup) // the zero time if the id has none
	ms := uint64(max(began.UnixMilli(), 1))
	for i := range r.Saved.Shards {
		ms = max(ms, r.Saved.Shards[i].UntilMS)
	}
	return ms
}
