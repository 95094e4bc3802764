package inbound

import (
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
			version, err := r.Received(w.Table, p.History, p.Slots)
			if err != nil {
				return err
			}
			outgoing := r.Table().Settings.Duplicates
			backlog, err := duplicate.Backlog(r.Shard, outgoing, w.Table, time.UnixMilli(int64(out.NowMS)))
			if err != nil {
				return err
			}
			linked, err := duplicate.Linked(r.Shard, outgoing, w.Table)
			if err != nil {
				return err
			}
			out.Notes, err = json.Marshal(toolapi.Standing{Received: version, Linked: linked, Backlog: backlog})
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
		received := shard.Received{Sender: w.Table, Slots: p.Slots, History: p.History, Version: p.Version}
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
