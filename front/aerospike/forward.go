package aerospike

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
)

// Place is a shard, as far as this node knows where it is.
type Place struct {
	Slots  key.Slots
	Leader string // address of the server that leads it; empty: this one, or not known
	Copy   int    // number of the copy on this node, counted on from the leader's; 0 = leads, or has none
}

// forwardBytes is about the size of a request to another server.
const forwardBytes = 4 << 20

// leader is the address of whoever leads a partition; empty: this node, or not known.
func (f *Front) leader(table int32, partition int) string {
	slots := slotsOf(partition)
	for _, p := range f.o.Places(table) {
		if p.Slots.Has(uint16(slots.From)) {
			return p.Leader
		}
	}
	return ""
}

// forward passes commands on to whoever leads their shards. Those that get no answer by it
// were not carried out, and stay as they are.
func (s *session) forward(commands []*command, filter []byte, until time.Time) {
	byLeader := map[string][]*command{}
	var strange []*command // of tables that this node has nothing of
	for _, c := range commands {
		r := c.gateRequest()
		address := ""
		if r.Table != 0 {
			address = s.front.leader(r.Table, int(r.Partition))
		}
		r.Unmetered = r.Table != 0 && address == "" // it goes nowhere yet
		switch _, err := s.front.o.Gate.Forward(&r, string(c.request.Fields.Get(aerospike.FieldNamespace)), nil, nil); {
		case elsewhere(err):
		case err != nil:
			c.refuse(codeOf(err))
		case r.Table == 0:
			strange = append(strange, c)
		case address != "":
			byLeader[address] = append(byLeader[address], c)
		}
	}
	var group sync.WaitGroup
	for address, commands := range byLeader {
		group.Go(func() {
			for len(commands) > 0 {
				n, size := 0, 0
				for ; n < len(commands) && (n == 0 || size < forwardBytes); n++ {
					size += len(commands[n].request.Fields) + len(commands[n].request.Ops)
				}
				s.forwardTo(address, commands[:n], filter, until)
				commands = commands[n:]
			}
		})
	}
	group.Wait()
	for _, p := range s.front.view().peers {
		if strange = unanswered(strange); len(strange) == 0 {
			return
		}
		s.forwardTo(p.Address, strange, filter, until)
	}
}

// forwardTo sends commands to a server, as a batch of its own, and takes the answers.
func (s *session) forwardTo(address string, commands []*command, filter []byte, until time.Time) {
	l, err := s.front.relay.send(address, batchOf(commands, filter, until), until)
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

// batchOf makes a request of commands. Their places in it are their indexes.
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

// millisecondsTo is a timeout as requests have it, where 0 has another meaning.
func millisecondsTo(t time.Time) uint32 { return uint32(max(time.Until(t).Milliseconds(), 1)) }
