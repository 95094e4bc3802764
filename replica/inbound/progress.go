package inbound

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/duplicate"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/shard"
)

// duplicateWithProgress applies w as Duplicate does, and then stores the sender's progress. If p has no version, it
// only returns a toolapi.Standing.
func (in *Receiver) duplicateWithProgress(
	who *auth.Caller, table int32, slot uint16, w *kv.Duplicate, p toolapi.Progress, done func(Duplicated, error),
) {
	if !p.Slots.Valid() {
		done(Duplicated{}, fmt.Errorf("%w: the sender's progress has no valid slot range", kv.ErrInvalid))
		return
	}
	if p.Version == 0 {
		in.inspect(who, acl.Write, table, slot, done, func(r *host.Replica, out *Duplicated) error {
			standing, err := standingOf(r, w.Table, p, time.UnixMilli(int64(out.NowMS)))
			if err != nil {
				return err
			}
			out.Notes, err = json.Marshal(standing)
			return err
		})
		return
	}
	store := func(out Duplicated) {
		r, err := in.gate.AdmitToWholeShard(who, acl.Write, table, slot)
		if err != nil {
			done(out, err)
			return
		}
		received := shard.Received{Sender: w.Table, Slots: p.Slots, History: p.History, Version: p.Version, AtMS: out.NowMS}
		r.NoteReceived(received, func(err error) { done(out, err) })
	}
	in.Duplicate(who, table, slot, w.Table, w, func(out Duplicated, err error) {
		if err != nil {
			done(out, err)
			return
		}
		go store(out) // this may be the shard's goroutine, which must not wait
	})
}

// standingOf describes r to the shard of the table sender that p names.
func standingOf(r *host.Replica, sender uint64, p toolapi.Progress, now time.Time) (s toolapi.Standing, _ error) {
	var errs [3]error
	s.Received, errs[0] = r.Received(sender, p.History, p.Slots)
	s.HeardMS, errs[1] = r.HeardFromOthers(sender)
	s.Outgoing, errs[2] = duplicate.Outgoing(r.Shard, r.Table().Settings.Duplicates, sender, now)
	return s, cmp.Or(errs[:]...)
}
