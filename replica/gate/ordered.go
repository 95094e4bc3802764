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

// This file contains the leader-side processing that every request to an ordered table needs, regardless of
// the front or server it comes from.

// Sessions tracks the deadlines of the sessions in the partitions that this node leads. Its methods must not
// block.
type Sessions interface {
	// Updated is called after an update has been applied. outcomes has one element for each step that was
	// executed.
	Updated(table, partition int32, steps []kv.Step, outcomes []kv.StepOutcome)
	// Renew is called when a heartbeat has found its session's row. It returns false if the session has
	// expired.
	Renew(table, partition int32, stored []byte, session *kv.Record) bool
}

// SetSessions sets the gate's session tracker. It must be called before any request to an ordered table
// arrives.
func (g *Gate) SetSessions(s Sessions) { g.sessions.Store(&s) }

// OpOfUpdate classifies an update for statistics and permission checks.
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

// flatten re-encodes the request's keys if its table uses the natural key order. Fronts always encode keys
// for the hierarchical order, because only a replica reliably has the table's setting.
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

// updated validates the outcome of a write to an ordered table, and reports it to the Sessions.
func (p *Pass) updated(out *kv.Outcome) error {
	err := CheckUpdate(p.write, out)
	u, ok := p.write.(*kv.Update)
	if s := p.gate.sessions.Load(); ok && s != nil && err == nil {
		(*s).Updated(p.table.ID, p.Partition, u.Steps, out.Steps)
	}
	return err
}

// renews records a heartbeat, and reports whether its session is still alive.
func (p *Pass) renews(session *kv.Record) bool {
	s := p.gate.sessions.Load()
	return s == nil || len(p.key) < key.RowPrefixLen || (*s).Renew(p.table.ID, p.Partition, p.key, session)
}

// CheckUpdate returns an error if w is a kv.Update without a usable outcome. It returns nil for all other
// writes. The status kv.Late means that the write's ID was outside the window in which the shard keeps
// outcomes, so it is unknown whether an earlier attempt was applied.
func CheckUpdate(w kv.Write, out *kv.Outcome) error {
	switch u, ok := w.(*kv.Update); {
	case !ok, out.Status == kv.OK && outcomesFit(u.Steps, out.Steps):
		return nil
	case out.Status == kv.Late:
		return kv.ErrTimeout
	}
	return kv.ErrInvalid
}

// outcomesFit reports whether outcomes could be the result of steps. They may not be, because a client that
// reuses a write ID (kv.Once) receives the stored outcomes of the earlier write.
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

// pollTime is the longest that a query with Request.Wait is delayed when it finds nothing.
const pollTime = 500 * time.Millisecond

// poll reruns a query as soon as the replica has applied a write, or after pollTime.
func (p *Pass) poll(applied <-chan struct{}) {
	defer panics.Contain("read", p.abort)
	select {
	case <-applied:
	case <-time.After(pollTime):
	case <-p.gate.closing:
	}
	// do not count the wait as latency
	p.Wait, p.begin = false, time.Now()
	p.admitted, p.barrier = time.Time{}, time.Time{}
	p.submit(false)
}
