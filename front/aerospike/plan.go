package aerospike

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
)

// plan says which node works on which records of a job or an aggregation. A client sends these to
// every node under one id, and names no partitions. If each node took what it leads when the request
// arrives, a shard that changes its leader meanwhile would be done twice or not at all.
//
// So a node proposes a plan to all nodes, in the order of their ids. Each keeps the first that it hears
// for an id, and nobody begins before all nodes of the plan have the same.
type plan []share

// share is the part of a plan that one node works on. It does not follow later changes of
// leadership; the node forwards instead.
type share struct {
	Peer
	Slots []key.Slots
}

// The commands between servers.
const (
	askLed    = "arion-led"
	offerPlan = "arion-plan"
)

// complete says that each slot is in exactly one share.
func (p plan) complete() bool {
	var all []key.Slots
	for _, s := range p {
		all = append(all, s.Slots...)
	}
	slices.SortFunc(all, func(a, b key.Slots) int { return cmp.Compare(a.From, b.From) })
	next := uint32(0)
	for _, s := range all {
		if !s.Valid() || s.From != next {
			return false
		}
		next = s.To
	}
	return next == key.SlotCount
}

func (p plan) partitionsOf(node int64) []byte { return partitionsIn(p.slotsOf(node)) }

func (p plan) slotsOf(node int64) []key.Slots {
	for _, s := range p {
		if s.NodeID == node {
			return s.Slots
		}
	}
	return nil
}

// plans remembers the most recent plans, in memory only. They are kept and compared as JSON text.
type plans struct {
	mu    sync.Mutex
	texts map[planID]string
	order []planID // from the oldest on
}

type planID struct {
	namespace string
	query     uint64
}

const (
	// maxPlans bounds the remembered plans. The oldest is evicted first.
	maxPlans = 4096
	// maxPlanBytes is enough for a thousand shards.
	maxPlanBytes = 64 << 10
)

// keep stores offered unless the id already has a plan, and returns the plan in force. An empty
// offer is a pure lookup.
func (p *plans) keep(id planID, offered string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if kept := p.texts[id]; kept != "" || offered == "" {
		return kept
	}
	if len(p.order) == maxPlans {
		delete(p.texts, p.order[0])
		p.order = p.order[1:]
	}
	p.texts[id], p.order = offered, append(p.order, id)
	return offered
}

// agree returns the plan that all of its nodes have accepted for a request. It retries while the
// leaders do not cover every slot exactly once, as during an election, or while proposals conflict.
// After route.RetryTimeout it returns Unavailable.
func (s *session) agree(fields aerospike.Fields) (plan, uint8) {
	id := planID{string(fields.Get(aerospike.FieldNamespace)), fields.Uint64(aerospike.FieldQueryID)}
	if !nameable(id.namespace) {
		return nil, aerospike.UnknownNamespace
	}
	for until := time.Now().Add(route.RetryTimeout); time.Now().Before(until) && !s.stopping.Load(); time.Sleep(lookAgain) {
		text := s.front.plans.keep(id, "")
		if text == "" {
			p, known := s.survey(id.namespace)
			if !known {
				return nil, aerospike.UnknownNamespace
			}
			if !p.complete() {
				continue
			}
			text = asJSON(p)
		}
		if p := s.propose(id, text); p != nil {
			return p, aerospike.OK
		}
	}
	return nil, aerospike.Unavailable
}

// survey asks all nodes which slots they lead and drafts a plan from the answers. The draft may
// have gaps or overlaps; see complete. known is false only if every node has answered and none has
// the namespace, since a silent node might be the one that does.
func (s *session) survey(namespace string) (p plan, known bool) {
	command, v := askLed+":namespace="+namespace, s.front.view()
	answers, all := s.askPeers(command, time.Now().Add(watchTimeout))
	known = !all
	for _, answer := range append(answers, s.tellLed(&v, new(parseQuestion(command)))) {
		var one share
		if json.Unmarshal([]byte(answer), &one) == nil {
			p, known = append(p, one), known || one.Slots != nil
		}
	}
	slices.SortFunc(p, func(a, b share) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return p, known
}

// tellLed answers with this node's share. Its slots are null if it has nothing of the namespace.
func (s *session) tellLed(v *view, q *question) string {
	own := share{Peer: Peer{s.front.o.NodeID, s.front.o.Address}}
	for _, t := range v.tables {
		if t.Name == q.namespace() {
			own.Slots = append([]key.Slots{}, t.Led...)
		}
	}
	return asJSON(own)
}

// propose offers a plan to its nodes in order and returns it if all accept, or else nil. If a node
// already has a different plan, this node adopts that one for the next attempt, unless it has
// accepted one itself.
func (s *session) propose(id planID, text string) (p plan) {
	if json.Unmarshal([]byte(text), &p) != nil || !p.complete() {
		return nil
	}
	command := fmt.Sprintf("%s:namespace=%s;id=%d;plan=%s", offerPlan, id.namespace, id.query, text)
	for _, one := range p {
		var kept string
		if one.NodeID == s.front.o.NodeID {
			kept = s.front.plans.keep(id, text)
		} else {
			kept, _ = s.front.askNode(one.NodeID, command) // no answer is no consent
		}
		if kept != text {
			if json.Valid([]byte(kept)) {
				s.front.plans.keep(id, kept)
			}
			return nil
		}
	}
	return p
}

// takePlan answers offerPlan with the plan in force. The strings are cloned so that the stored plan
// does not retain the whole command.
func (s *session) takePlan(_ *view, q *question) string {
	id, ok := q.id()
	if !ok || !nameable(q.namespace()) || len(q.keys["plan"]) > maxPlanBytes {
		return infoError(aerospike.Parameter, "malformed plan")
	}
	return s.front.plans.keep(planID{strings.Clone(q.namespace()), id}, strings.Clone(q.keys["plan"]))
}

// id is that of the query that a question is about. Some clients write it with a sign.
func (q *question) id() (uint64, bool) {
	text := cmp.Or(q.keys["id"], q.keys["trid"])
	if id, err := strconv.ParseInt(text, 10, 64); err == nil {
		return uint64(id), true
	}
	id, err := strconv.ParseUint(text, 10, 64)
	return id, err == nil
}

func asJSON(v any) string {
	b, _ := json.Marshal(v) // numbers and texts always encode
	return string(b)
}
