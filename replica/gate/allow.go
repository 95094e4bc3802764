package gate

import (
	"fmt"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
)

var errModel = fmt.Errorf(
	"%w: the table's model is for a different client protocol; `table list` in the shell shows the model ("+
		setting.ModelName+")", kv.ErrInvalid)

// ErrStandby denies a request because the table is a standby for another cluster. Fronts answer it
// with an error even if they leave other denied requests unanswered.
var ErrStandby = fmt.Errorf("%w: the table is a standby for another cluster, see its "+setting.DenyClients,
	kv.ErrDenied)

var errNoWipe = fmt.Errorf(
	"%w: the table is duplicated to Apache Pegasus, which does not support wipes; delete the records individually",
	kv.ErrInvalid)

var errDenied = fmt.Errorf("%w: see the table setting "+setting.DenyClients, kv.ErrDenied)

// RightsFor returns the rights that an operation requires. Writes whose result can reveal stored data
// require the right to read as well.
func RightsFor(op load.Op) acl.Rights {
	switch {
	case op == load.Incr || op == load.CheckAndSet || op == load.CheckAndMutate || op == load.Txn || op == load.Operate:
		return acl.Read | acl.Write
	case op.Write():
		return acl.Write
	}
	return acl.Read
}

// forbidden makes the checks that need no storage access: the table's model and deny settings, the
// size of the request and the connection's memory. The order of the cases decides
// which error a client sees when several apply.
//
// Leadership is not checked here, so a follower gives these refusals too. Only the shard can tell
// whether it still leads when the request is carried out.
func (p *Pass) forbidden() error {
	write, deny, denied := p.Op.Write(), p.table.Settings.Deny, p.denied()
	switch {
	case p.Model != p.table.Settings.Model:
		return errModel
	case denied && p.Routed && !deny.Standby: // its client has no routes to look up again
		return errDenied
	case denied && deny.Reconfigure && !p.Routed:
		return kv.ErrNotLeader
	case denied && deny.Standby:
		return ErrStandby
	case denied:
		return kv.ErrDenied
	case write && p.Bytes > maxRequestBytes(&p.table.Settings) && p.keyStep() == nil: // a transaction has limits of its own
		return kv.ErrTooLarge
	case !write && p.caller.Overdrawn():
		return kv.ErrBusy
	}
	return nil
}

// errSplitting refuses a wipe or truncation in the middle of a split. Its rule knows no slots, so a child
// that is made by a later attempt would inherit it and lose records, with no change in its feed.
var errSplitting = fmt.Errorf(
	"%w: the shard is being split, and cannot be wiped or truncated until the split finishes", kv.ErrBusy)

// unfit makes the checks that need the decoded write: the size of its values, free disk space, and
// whether a split forbids it. A full disk still takes deletes, which are the way to free it.
func (p *Pass) unfit() error {
	switch limit := p.table.Settings.MaxValueSize; {
	case p.write.Size() > limit && p.write.Space().ValueBytes > limit: // the first is cheaper
		return kv.ErrTooLarge
	case p.replica.DiskFull() && (p.replica.DiskExhausted() || !p.write.Space().Frees):
		return kv.ErrNoSpace
	case p.write.Place().Scope == kv.ByRule && p.replica.HoldsChild():
		return errSplitting
	case p.overrunsLimit():
		return errLimitedBatch
	}
	return nil
}

var errLimitedBatch = fmt.Errorf(
	"%w: a throttle or a quota limits these writes; send one for each record instead of a batch", kv.ErrTooLarge)

// overrunsLimit reports whether the write is a batch to which a limit on the rate applies. One batch could use up
// minutes of a low limit, and block all other writers meanwhile. A retry is admitted, because it may have been applied.
func (p *Pass) overrunsLimit() bool {
	if _, ok := p.write.(*kv.Batch); !ok || p.ID.Retry {
		return false
	}
	t, none := &p.table.Settings.Throttling, setting.Throttle{}
	return t.Write != none || t.WriteBytes != none || p.gate.meter(&p.Request) != nil
}

// denied reports whether the table's denial of reads or writes applies to the request.
func (p *Pass) denied() bool {
	deny := &p.table.Settings.Deny
	if !deny.Reads && !deny.Writes {
		return false
	}
	if !p.Op.Write() {
		return deny.Reads && !p.Heartbeat
	}
	w, err := p.caller.Write()
	if err != nil {
		return deny.Writes
	}
	if endsTransaction(w) {
		return false
	}
	e := p.effectOf(w)
	return (deny.Writes && e.changes) || (deny.Reads && (e.gets || !e.changes))
}

// endsTransaction reports whether a write only carries out, forces or asks for the decision of a transaction. A
// table that denies requests takes these, or a commit that was acknowledged would stay half done.
func endsTransaction(w kv.Write) bool {
	switch s := w.(type) {
	case *kv.KeyStep:
		return s.Do.Ends() || s.Do == kv.KeySettle
	case *kv.TxnStep:
		return s.Do.Ends()
	}
	return false
}

// misplaced reports whether a get asks for a key outside the partition that the client addressed.
// The answer is "not found" even if the shard holds the key in another of its partitions, so that
// results do not depend on how partitions are grouped into shards.
func (p *Pass) misplaced() bool { return p.Op.Point() && len(p.key) > 0 && !p.slots.Owns(p.key) }

// locate finds the replica that a request is for. A partition lies whole in one shard,
// unless the client believes in fewer partitions than there are: then the hash tells.
//
// It fills in p.slots, p.slot, p.replica and p.table as far as it gets. kv.ErrUnknown means that
// there is no such replica here, and kv.ErrForeign that a split has moved the slot away.
func (p *Pass) locate() error {
	route := p.gate.host.Route(p.Table)
	if route == nil {
		return kv.ErrUnknown
	}
	if p.slots = p.Slots; !p.slots.Valid() {
		p.slots = route.Slots(p.Partition)
	}
	if !p.slots.Valid() {
		return kv.ErrUnknown
	}
	p.slot = p.SlotIn(p.slots)
	if p.replica = route.At(p.slot); p.replica == nil {
		return kv.ErrUnknown
	}
	if p.Onward {
		p.slots.To = max(p.slots.To, p.replica.Slots().To)
	}
	if p.table = p.replica.Table(); p.table == nil || p.table.Dropped {
		return kv.ErrUnknown
	}
	if !p.replica.Slots().Has(p.slot) && !p.replica.HandsOver(p.slot) { // else it is parked when the shard refuses it
		return kv.ErrForeign
	}
	return nil
}
