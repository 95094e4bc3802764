package inbound

import (
	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/replica/host"
)

// DuplicateRules lists the wipes and truncations of the shard that owns slot. If it is given another table's rules, it
// checks whether they would hide a record instead; see shard.Shard.HiddenBy. The caller needs the Read right on the
// whole table. done is called exactly once, possibly on another goroutine.
func (in *Receiver) DuplicateRules(
	who *auth.Caller, table int32, slot uint16, rules, from []byte, done func(Duplicated, error),
) {
	in.inspect(who, table, slot, done, func(r *host.Replica, out *Duplicated) (err error) {
		if len(rules) == 0 {
			out.Rules, err = r.CopiedRules()
		} else {
			out.Hidden, out.Next, err = r.HiddenBy(rules, from)
		}
		return err
	})
}

// inspect calls read on the leader of the shard that owns slot, after a read barrier.
func (in *Receiver) inspect(
	who *auth.Caller, table int32, slot uint16, done func(Duplicated, error), read func(*host.Replica, *Duplicated) error,
) {
	r, err := in.gate.AdmitToWholeShard(who, acl.Read, table, slot)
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
