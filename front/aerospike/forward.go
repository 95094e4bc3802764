package aerospike

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/gate"
)

// forwardBytes is about the size of a request to another server.
const forwardBytes = 4 << 20

// again pauses before another attempt to reach a leader, or reports that there is to be none.
// The server that has forwarded a request does the waiting.
func (s *session) again(r *gate.Retry) bool {
	return !s.forwarded && !s.stopping.Load() && r.Wait(context.Background())
}

// forward sends commands to the leaders of their shards, in parallel per server. Commands for a
// table of which this node has no replica are offered to each peer in turn. A command that is still
// unanswered afterwards has changed nothing.
func (s *session) forward(commands []*command, filter []byte, until time.Time) {
	byLeader, unknown := s.route(commands)
	defer s.refund(unknown)
	var group sync.WaitGroup
	for address, commands := range byLeader {
		group.Go(func() {
			s.forwardTo(address, commands, filter, until)
			s.refund(commands)
		})
	}
	group.Wait()
	if len(unknown) == 0 {
		return
	}
	for _, p := range s.front.view().peers {
		if unknown = unanswered(unknown); len(unknown) == 0 {
			return
		}
		s.forwardTo(p.Address, unknown, filter, until)
	}
}

// route groups the commands that the caller may send by the address of their leader. unknown are those
// of tables that this node has nothing of. The others are left with their refusal.
//
// The client's rights must be checked here, since the leader sees only this server's identity.
func (s *session) route(commands []*command) (byLeader map[string][]*command, unknown []*command) {
	byLeader = map[string][]*command{}
	for _, c := range commands {
		hop := gate.Hop{Request: c.gateRequest(), TableName: string(c.request.Fields.Get(aerospike.FieldNamespace)), Peer: s.remote, Key: c.stored}
		leader := s.front.o.Gate.ShardAt(hop.Table, uint16(hop.Slots.From)).Leader
		if hop.Table != 0 && leader == "" {
			if err := s.front.o.Gate.Knows(s.who, hop.TableName); err != nil { // a pass calls such a table unknown
				c.refusal = err
				s.front.o.Gate.AuditRefusal(hop.Request, hop.TableName, err)
			}
			continue
		}
		if !c.writes() && c.request.TTL != 0 && s.allows(auth.Write, c.request.Fields) != nil {
			c.request.TTL = 0 // or the leader would renew the record with this server's rights
		}
		switch _, err := s.front.o.Gate.Authorize(&hop); {
		case err != nil:
			c.refusal = err
		case hop.Table == 0:
			unknown = append(unknown, c)
		default:
			byLeader[leader] = append(byLeader[leader], c)
		}
	}
	return byLeader, unknown
}

// refund returns the quota that route charged for commands that remain unanswered, since the next
// attempt charges them again.
func (s *session) refund(routed []*command) {
	for _, c := range routed {
		if len(c.answer) == 0 {
			s.front.o.Gate.Refund(new(c.gateRequest()))
		}
	}
}

// forwardTo sends commands to a server in batches of about forwardBytes. All at once they could be
// hundreds of times what the client sent, since rows that repeat another are written out. A batch
// for which the budget has no room is not sent.
func (s *session) forwardTo(address string, commands []*command, filter []byte, until time.Time) {
	ctx, stop := gate.UntilDeposed(s.front.deposed(address, commands))
	defer stop()
	for len(commands) > 0 {
		n, size := 0, 0
		for ; n < len(commands) && size < forwardBytes; n++ {
			size += len(commands[n].request.Fields) + len(commands[n].request.Ops)
		}
		// The rows are encoded, and then copied into a frame.
		if cost := int64(2 * (size + len(filter))); s.front.budget.TryAcquire(s.owed.Load(), cost, true) {
			s.forwardBatch(ctx, address, commands[:n], filter, until)
			s.front.budget.Add(-cost)
		} else {
			for _, c := range commands[:n] {
				c.refusal = kv.ErrBusy
			}
		}
		commands = commands[n:]
	}
}

// deposed returns a function that reports whether a server leads none of the commands' shards any more.
// While it leads one it is taken to be slow, since giving up leaves all writes in doubt. The leaders of
// a table that is not on this node are unknown; then the server counts for as long as it seems alive.
func (f *Front) deposed(address string, commands []*command) func() bool {
	type place struct {
		table int32
		slot  uint16
	}
	places := make([]place, len(commands)) // the function may outlive the commands, which are pooled
	for i, c := range commands {
		places[i] = place{f.table(c.request.Fields.Get(aerospike.FieldNamespace)), binary.BigEndian.Uint16(c.stored)}
	}
	return func() bool {
		return !slices.ContainsFunc(places, func(p place) bool {
			if p.table == 0 {
				return slices.ContainsFunc(f.o.Peers(), func(peer Peer) bool { return peer.Address == address })
			}
			return f.o.Gate.ShardAt(p.table, p.slot).Leader == address
		})
	}
}

// forwardBatch sends commands to another server and stores its answers in them. If sending fails,
// all can be retried. If receiving fails, only reads can: unanswered writes may have been applied,
// and get Timeout.
func (s *session) forwardBatch(ctx context.Context, address string, commands []*command, filter []byte, until time.Time) {
	l, err := s.front.relay.send(ctx, address, batchOf(commands, filter, until), until)
	if err != nil {
		return
	}
	if err := s.takeAnswers(l, commands); err != nil {
		l.drop()
		for _, c := range commands {
			if c.writes() && len(c.answer) == 0 {
				c.refuse(aerospike.Timeout) // it may have been carried out: clients are in doubt
			}
		}
		return
	}
	l.keep()
}

// takeAnswers reads answers up to the last. Those of commands that the server did not carry
// out, since it does not lead their shard either, are left out.
//
// The timeout field of each answer holds its position in the forwarded batch. It is overwritten
// with the row index that the client used.
func (s *session) takeAnswers(l *link, commands []*command) error {
	for {
		_, body, err := l.next(s.afford)
		if err != nil {
			return err
		}
		s.front.o.Gate.Forwarded(s.who, len(body))
		for len(body) > 0 {
			m, rest, err := aerospike.ParseMessage(body)
			if err != nil {
				return err
			}
			if m.Info3&aerospike.Info3Last != 0 {
				return nil
			}
			if int64(m.Timeout) >= int64(len(commands)) {
				return aerospike.ErrMessage
			}
			if c := commands[m.Timeout]; m.Result != aerospike.Unavailable {
				c.answer = append(c.answer[:0], body[:len(body)-len(rest)]...)
				binary.BigEndian.PutUint32(c.answer[indexAt:], c.index)
			}
			body = rest
		}
	}
}

// indexAt is where the answer to a row has its index.
const indexAt = 14

// batchOf encodes commands as a batch that is marked as forwarded. Rows are numbered by their
// position rather than by the client's index, so that takeAnswers can find the command of each
// answer.
func batchOf(commands []*command, filter []byte, until time.Time) []byte {
	rows := make([]aerospike.Row, len(commands))
	for i, c := range commands {
		rows[i] = aerospike.Row{Index: uint32(i), Digest: c.digest, Message: c.request}
	}
	m := aerospike.Batch(rows)
	m.Info4, m.Timeout = aerospike.Info4Forwarded, millisecondsTo(until)
	if filter != nil {
		m.AddField(aerospike.FieldFilter, filter)
	}
	return m.Frame()
}

// millisecondsTo converts a deadline to a request timeout. The minimum is 1, because 0 selects the
// server's default.
func millisecondsTo(t time.Time) uint32 { return uint32(max(time.Until(t).Milliseconds(), 1)) }
