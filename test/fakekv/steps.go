package fakekv

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// Steps answers for an ordered table of one partition, and keeps the writes that it was sent. It
// knows records, versions and sessions; it has no indexes or sequences, and no session expires.
type Steps struct {
	mu   sync.Mutex
	rows map[string][]byte // by stored key
	sent []kv.Step
}

// OrderedSteps creates such a table.
func (c *Cluster) OrderedSteps(table string) *Steps { return c.OrderedPartitions(table, 1)[0] }

// OrderedPartitions creates an ordered table in which each partition has Steps of its own.
func (c *Cluster) OrderedPartitions(table string, count int) (all []*Steps) {
	c.mu.Lock()
	c.createLocked(table, count, int32(len(c.nodes)), map[string]string{setting.ModelName: "ordered"})
	c.mu.Unlock()
	for i := range count {
		s := &Steps{rows: map[string][]byte{}}
		partition := i + 1
		if count == 1 { // any, for a client that still knows an earlier table of that name
			partition = 0
		}
		c.Script(Match{RPC: frame.RPCArionUpdate, Table: table, Partition: partition}, 0, Action{Answer: s.update})
		c.Script(Match{RPC: frame.RPCArionRange, Table: table, Partition: partition}, 0, Action{Answer: s.read})
		all = append(all, s)
	}
	return all
}

// Sent gives the writes so far. The n-th, from 1, draws n as its version or session.
func (s *Steps) Sent() []kv.Step {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.sent)
}

// EndSession ends a session as its expiry would.
func (s *Steps) EndSession(id int64) { s.apply(kv.Step{Act: kv.ActCloseSession, Session: id}) }

func (s *Steps) update(_ *Node, args []byte) frame.Message {
	q := arion.NewUpdateRequest()
	if frame.Decode(args, q) != nil {
		return nil
	}
	w, err := new(kv.Decoder).Decode(q.Update)
	if err != nil {
		return nil
	}
	var outcomes []kv.StepOutcome
	for _, step := range w.(*kv.Update).Steps {
		outcomes = append(outcomes, s.apply(step))
	}
	return &arion.UpdateResponse{Steps: kv.AppendStepOutcomes(nil, outcomes)}
}

func (s *Steps) apply(step kv.Step) (out kv.StepOutcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent = append(s.sent, step)
	records := string(key.AppendRow(nil, 0, key.RowRecord))
	session := func(id int64) string { return string(key.AppendNumbered(nil, 0, key.RowSession, uint64(id))) }
	switch step.Act {
	case kv.ActOpenSession:
		out.Session = int64(len(s.sent))
		s.rows[session(out.Session)] = append(binary.BigEndian.AppendUint32(nil, step.Timeout), step.Identity...)
	case kv.ActCloseSession:
		maps.DeleteFunc(s.rows, func(k string, row []byte) bool {
			stamps, _, _ := kv.CutStamps(row)
			return k == session(step.Session) || strings.HasPrefix(k, records) && stamps.Session == step.Session
		})
	case kv.ActSkipVersions:
	case kv.ActRemoveRange:
		maps.DeleteFunc(s.rows, func(k string, _ []byte) bool { return k >= records+string(step.Key) && k < records+string(step.End) })
	default:
		return s.writeLocked(records+string(step.Key), step)
	}
	return out
}

func (s *Steps) writeLocked(k string, step kv.Step) (out kv.StepOutcome) {
	old, _, err := kv.CutStamps(s.rows[k])
	if err != nil {
		old.Version = kv.IfNew
	}
	switch {
	case step.If != kv.IfWhatever && step.If != old.Version:
		out.Status = kv.Unmet
	case step.Act == kv.ActRemove && err != nil:
		out.Status = kv.NotFound
	case step.Act == kv.ActRemove:
		delete(s.rows, k)
	default:
		out.Stamps = kv.Stamps{Version: step.Version, Modifications: max(0, step.Modifications), Session: step.Session, Identity: step.Identity, Indexes: step.Indexes}
		if step.Version == kv.Drawn {
			out.Stamps.Version = int64(len(s.sent))
		}
		s.rows[k] = append(out.Stamps.AppendTo(nil), step.Value...)
	}
	return out
}

func (s *Steps) read(_ *Node, args []byte) frame.Message {
	q, out := arion.NewRangeRequest(), arion.NewRangeResponse()
	if frame.Decode(args, q) != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	upper := cmp.Or(string(q.Upper), string(q.Lower)+"\x00")
	for _, k := range slices.Sorted(maps.Keys(s.rows)) {
		if k >= string(q.Lower) && k < upper {
			out.Rows = append(out.Rows, &arion.RangeRow{Key: []byte(k[key.RowPrefixLen:]), Value: s.rows[k]})
		}
	}
	if q.Reverse {
		slices.Reverse(out.Rows)
	}
	return out
}
