package gate

import (
	"slices"
	"time"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
)

// This file holds what every request to an ordered table needs at its leader, whichever front or server it comes from.

// Sessions keeps the deadlines of the sessions in the partitions that this node leads. Its methods must not block.
type Sessions interface {
	// Updated is called after an update has been applied. It has an outcome for each step that was reached.
	Updated(table, partition int32, steps []kv.Step, outcomes []kv.StepOutcome)
	// Renew is called when a heartbeat has found the row of its session. It returns false if the session has expired.
	Renew(table, partition int32, stored []byte, session *kv.Record) bool
}

// SetSessions must be called before requests to ordered tables arrive.
func (g *Gate) SetSessions(s Sessions) { g.sessions.Store(&s) }

// OpOfUpdate classifies an update for statistics and rights.
func OpOfUpdate(steps []kv.Step) load.Op {
	removes := !slices.ContainsFunc(steps, func(s kv.Step) bool { return s.Act != kv.ActRemove && s.Act != kv.ActRemoveRange })
	switch {
	case len(steps) == 1 && steps[0].Act == kv.ActRemove:
		return load.Remove
	case removes:
		return load.MultiRemove
	case len(steps) == 1 && steps[0].Act != kv.ActCloseSession:
		return load.Put
	}
	return load.MultiPut
}

// flatten converts the keys of the request if its table has the natural order. Fronts encode them for the
// hierarchical one, since only a replica is sure to know the table's.
func (p *Pass) flatten() {
	if p.Model != setting.ModelOrdered || p.table == nil || p.table.Settings.KeyOrder != setting.Natural {
		return
	}
	key.FlattenRow(p.key)
	if u, ok := p.write.(*kv.Update); ok {
		for i := range u.Steps {
			s := &u.Steps[i]
			key.Flatten(s.Key)
			key.Flatten(s.End)
			for _, x := range s.Indexes {
				key.Flatten(x.Key)
			}
		}
	}
	switch q := p.query.(type) {
	case *kv.Range:
		key.FlattenRow(q.Lower)
		key.FlattenRow(q.Upper)
	case *kv.Lookup:
		for _, k := range q.Keys {
			key.Flatten(k)
		}
	}
}

// updated checks the outcome of a write to an ordered table, and reports it to the Sessions.
func (p *Pass) updated(out *kv.Outcome) error {
	err := CheckUpdate(p.write, out)
	u, ok := p.write.(*kv.Update)
	if s := p.gate.sessions.Load(); ok && s != nil && err == nil {
		(*s).Updated(p.table.ID, p.Partition, u.Steps, out.Steps)
	}
	return err
}

// renews takes note of a heartbeat, and reports whether its session is still alive.
func (p *Pass) renews(session *kv.Record) bool {
	s := p.gate.sessions.Load()
	return s == nil || len(p.key) < key.RowPrefixLen || (*s).Renew(p.table.ID, p.Partition, p.key, session)
}

// CheckUpdate returns the error of a kv.Update that has no usable outcome, and nil for any other write.
// kv.Late means that its id was outside the window in which the shard remembers outcomes, so it is unknown
// whether an earlier attempt was applied.
func CheckUpdate(w kv.Write, out *kv.Outcome) error {
	switch u, ok := w.(*kv.Update); {
	case !ok, out.Status == kv.OK && outcomesFit(u.Steps, out.Steps):
		return nil
	case out.Status == kv.Late:
		return kv.ErrTimeout
	}
	return kv.ErrInvalid
}

// outcomesFit reports whether outcomes can be those of steps. They need not be: a client that
// reuses the id of a write (kv.Once) is given the stored outcomes of the other one.
func outcomesFit(steps []kv.Step, outcomes []kv.StepOutcome) bool {
	last := len(outcomes) - 1
	if last < 0 || last >= len(steps) {
		return false
	}
	for i := range outcomes {
		if steps[i].Act == kv.ActOpenSession && steps[i].Session > 0 && outcomes[i].Session == 0 {
			return false // Sessions.Updated would change the timeout of session 0, whoever owns it
		}
	}
	_, stopped := steps[last].Rest(&outcomes[last])
	invalid := slices.ContainsFunc(outcomes, func(o kv.StepOutcome) bool { return o.Status == kv.Invalid })
	return stopped || invalid && steps[last].Act == kv.ActBoundary || last == len(steps)-1
}

// pollTime is how long a query with Request.Wait is held back while it finds nothing.
const pollTime = 500 * time.Millisecond

// poll runs a query once more when the replica has applied a write, or after pollTime.
func (p *Pass) poll(applied <-chan struct{}) {
	defer panics.Contain("read", p.abort)
	select {
	case <-applied:
	case <-time.After(pollTime):
	case <-p.gate.closing:
	}
	p.Wait, p.begin, p.admitted, p.barrier = false, time.Now(), time.Time{}, time.Time{} // the wait is no latency
	p.submit(false)
}
