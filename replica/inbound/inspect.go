package inbound

import (
	"encoding/json"
	"fmt"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/record"
)

// DuplicateRules lists the wipes and truncations of the shard that owns slot. If it is given another table's rules, it
// checks whether they would hide a record instead; see shard.Shard.HiddenBy. The caller needs the Read right on the
// whole table. done is called exactly once, possibly on another goroutine.
func (in *Receiver) DuplicateRules(
	who *auth.Caller, table int32, slot uint16, rules, from []byte, done func(Duplicated, error),
) {
	in.inspect(who, acl.Read, table, slot, done, func(r *host.Replica, out *Duplicated) (err error) {
		if len(rules) == 0 {
			out.Rules, err = r.CopiedRules()
		} else {
			out.Hidden, out.Next, err = r.HiddenBy(rules, from)
		}
		return err
	})
}

// DuplicateChecked applies a part of a full copy as Duplicate does, and then sets Hidden if the shard has one of the
// toolapi.Leftovers that check encodes. For a check that has a toolapi.Progress, see there.
func (in *Receiver) DuplicateChecked(
	who *auth.Caller, table int32, slot uint16, w *kv.Duplicate, check []byte, done func(Duplicated, error),
) {
	var l toolapi.Check
	if err := json.Unmarshal(check, &l); err != nil {
		done(Duplicated{}, fmt.Errorf("%w: malformed check: %w", kv.ErrInvalid, err))
		return
	}
	if l.Progress != nil {
		in.duplicateWithProgress(who, table, slot, w, *l.Progress, done)
		return
	}
	mayHaveHad := func(_ []byte, h record.Header) bool {
		if h.Origin == (record.Origin{}) {
			return h.Index <= l.Known
		}
		return (l.Relayed || h.Origin.Table == w.Table) && h.WriteTimeMS < l.BeforeMS
	}
	find := func(r *host.Replica, out *Duplicated) error {
		rest, err := deleteRelayed(r, w, &l.Leftovers)
		if err != nil {
			return err
		}
		if len(rest) > 0 {
			l.To = rest
		}
		out.Hidden, out.Next, err = r.FindLeftover(w, l.From, l.To, mayHaveHad)
		if len(out.Next) == 0 {
			out.Next = rest
		}
		return err
	}
	in.Duplicate(who, table, slot, w.Table, w, func(out Duplicated, err error) {
		if err != nil {
			done(out, err)
			return
		}
		go in.inspect(who, acl.Write, table, slot, done, find) // this may be the shard's goroutine, which must not wait
	})
}

// inspect calls read on the leader of the shard that owns slot, after a read barrier.
func (in *Receiver) inspect(
	who *auth.Caller, right acl.Rights, table int32, slot uint16, done func(Duplicated, error),
	read func(*host.Replica, *Duplicated) error,
) {
	r, err := in.gate.AdmitToWholeShard(who, right, table, slot)
	if err != nil {
		done(Duplicated{}, err)
		return
	}
	r.ReadBarrier(func(err error) {
		go func() {
			out := Duplicated{NowMS: r.NowMS()}
			if err == nil {
				err = read(r, &out)
			}
			// after the read, because the result may be incomplete for slots that a concurrent split has moved
			out.Destination = r.Destination()
			done(out, err)
		}()
	})
}
