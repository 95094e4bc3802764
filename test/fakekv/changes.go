package fakekv

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// maxLogged bounds the calls whose changes a table keeps. Beyond it, the older half is forgotten.
const maxLogged = 1 << 16

// changeLog is the feed of what clients write, in one shard.
type changeLog struct {
	calls     []*loggedCall
	forgotten int64 // the last version that is not kept
	groups    map[string][]byte
}

type loggedCall struct {
	version int64
	feed.Writer
}

func storedKey(encoded []byte) []byte {
	hashKey, sortKey, _ := key.Decode(encoded) // the call has checked it
	return key.AppendStored(nil, hashKey, sortKey)
}

func (s *store) nowSec() uint32 { return uint32(max(s.nowMS/1000-epoch, 0)) }

// logOf returns the batch of the present call, in which the next change replaces old, unless that is nil.
func (s *store) logOf(old *record) *feed.Writer {
	l := &s.log
	if len(l.calls) == maxLogged {
		l.forgotten = l.calls[maxLogged/2-1].version
		l.calls = slices.Delete(l.calls, 0, maxLogged/2)
	}
	if len(l.calls) == 0 || l.calls[len(l.calls)-1].version != s.version {
		call := &loggedCall{version: s.version}
		call.Reset(uint64(s.nowMS))
		l.calls = append(l.calls, call)
	}
	w := &l.calls[len(l.calls)-1].Writer
	if old != nil {
		w.Replaces(old.value)
	}
	return w
}

// logEnd notes that a stored record is deleted, or has expired.
func (s *store) logEnd(r *record) {
	switch {
	case !r.dead(s.nowSec()):
		s.logOf(r).Remove(storedKey(r.key))
	case !r.reported:
		s.logOf(r).Expired(storedKey(r.key), r.expire)
		r.reported = true
	}
}

// logPut notes a record before it is stored.
func (s *store) logPut(r *record) {
	old := s.get(r.key, s.nowSec())
	if i, stored := s.find(r.key); stored && old == nil {
		s.logEnd(&s.records[i])
	}
	s.logOf(old).Put(storedKey(r.key), r.value, r.expire, old != nil)
}

func (r *request) changes() frame.Message {
	q, s := arion.NewChangesRequest(), &r.t.store
	if !r.into(q) {
		return nil
	}
	for i := range s.records {
		if s.records[i].dead(s.nowSec()) {
			s.logEnd(&s.records[i])
		}
	}
	out := &arion.ChangesResponse{Err: errName(code.OK), History: int64(r.h.AppID), Version: s.version, UntilMs: s.nowMS, EndSlot: key.SlotCount}
	switch {
	case q.History == 0 && q.SinceMs != nil:
		s.log.startAt(uint64(*q.SinceMs), out)
	case q.History == 0 && q.GetOldest():
		out.Version = s.log.forgotten
	case q.History == 0:
	case q.History != out.History || q.Version < s.log.forgotten:
		out.Err = errName(code.InvalidVersion)
	case q.Copy:
		out.Page = s.copyFrom(q.CopyFrom)
	default:
		r.readLog(q, out)
	}
	return matching(q, out)
}

// startAt moves the present position in out back to a time.
func (l *changeLog) startAt(ms uint64, out *arion.ChangesResponse) {
	first := slices.IndexFunc(l.calls, func(c *loggedCall) bool { return feed.Stamp(c.Bytes()) >= ms })
	switch {
	case first == 0 && l.forgotten > 0:
		out.Err = errName(code.InvalidVersion)
	case first >= 0:
		out.Version = l.calls[first].version - 1
	}
}

// matching applies the request's filter, if it has one.
func matching(q *arion.ChangesRequest, out *arion.ChangesResponse) frame.Message {
	out.Place = new(int32(0)) // its pages end with a version
	f, err := expr.DecodeFeedFilter(q.Filter)
	if err == nil && f != nil {
		out.Page, err = feed.Matching(out.Page, f, q.GetDepartures())
		out.Filtered = new(true)
	}
	if err != nil {
		out.Err, out.Hint = errName(code.InvalidParameters), err.Error()
	}
	return out
}

// copyFrom returns the live records from a stored key on, as one page.
func (s *store) copyFrom(from []byte) (page []byte) {
	var live []record
	for _, r := range s.records {
		if r.key = storedKey(r.key); !r.dead(s.nowSec()) && slices.Compare(r.key, from) >= 0 {
			live = append(live, r)
		}
	}
	slices.SortFunc(live, func(a, b record) int { return slices.Compare(a.key, b.key) })
	var w feed.Writer
	for _, r := range live {
		w.Reset(uint64(r.writtenMS))
		w.Put(r.key, r.value, r.expire, false)
		w.End()
		page = feed.AppendBatch(page, uint64(r.version), w.Bytes())
	}
	return page
}

// readLog fills in the page, with the details that both the table and the consumer ask for.
func (r *request) readLog(q *arion.ChangesRequest, out *arion.ChangesResponse) {
	calls := r.t.store.log.calls
	first, _ := slices.BinarySearchFunc(calls, q.Version+1, func(c *loggedCall, v int64) int { return cmp.Compare(c.version, v) })
	for _, c := range calls[first:] {
		c.End()
		if out.Page = feed.AppendBatch(out.Page, uint64(c.version), c.Bytes()); len(out.Page) >= int(q.MaxBytes) {
			out.Version, out.UntilMs = c.version, int64(feed.Stamp(c.Bytes()))
			break
		}
	}
	settings, _ := setting.Parse(r.t.envs)                          // a bad setting keeps its default
	out.Page, _ = feed.Filter(out.Page, func(c *feed.Change) bool { // the page was made here
		if !q.GetDetails() || !settings.Changes.OldValues {
			c.Old = nil
		}
		return c.Kind != feed.Expired || q.GetDetails() && settings.Changes.Expiries
	})
}

// consumers runs the servers' own rules for groups.
func (r *request) consumers() frame.Message {
	var q group.Request
	arg, l := arion.NewConsumersRequest(), &r.t.store.log
	if !r.into(arg) || json.Unmarshal(arg.Request, &q) != nil || q.Check() != nil {
		return nil
	}
	caller := group.Caller{Name: acl.Anonymous, Manages: true} // as in a cluster without logins
	reply, err := l.coordinate(&q, group.Env{NowMS: uint64(r.t.store.nowMS), Caller: caller})
	if errors.Is(err, group.ErrNotOwner) {
		return &arion.ConsumersResponse{Err: errName(code.ACLDeny), Hint: err.Error()}
	}
	if err != nil {
		return &arion.ConsumersResponse{Err: errName(code.InvalidParameters), Hint: err.Error()}
	}
	encoded, _ := json.Marshal(reply) // it has only numbers, strings and bytes
	return &arion.ConsumersResponse{Err: errName(code.OK), Reply: encoded}
}

func (l *changeLog) coordinate(q *group.Request, env group.Env) (reply group.Reply, err error) {
	if q.Do == group.List {
		reply.Groups, err = group.Describe(l.groups, q.Ranges, env)
		return reply, err
	}
	if q.Do.Creates() && l.groups[q.Group] == nil {
		if err := group.CheckRoom(l.groups, env.Caller); err != nil {
			return reply, err
		}
	}
	next, reply, err := group.Apply(l.groups[q.Group], q, env)
	switch {
	case err != nil:
	case next == nil:
		delete(l.groups, q.Group)
	case l.groups == nil:
		l.groups = map[string][]byte{q.Group: next}
	default:
		l.groups[q.Group] = next
	}
	return reply, err
}
