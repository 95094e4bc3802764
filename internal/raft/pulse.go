package raft

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"github.com/arionkv/arion/internal/socket"
)

// beat says that a replica is idle in a term, with its log committed up to an index. A
// pulse is the beats of one host for another, in one frame: five u64 BE for each.
type beat struct{ shardID, from, to, term, commit uint64 }

const beatLen = 5 * 8

func (b beat) appendTo(dst []byte) []byte {
	for _, v := range [...]uint64{b.shardID, b.from, b.to, b.term, b.commit} {
		dst = binary.BigEndian.AppendUint64(dst, v)
	}
	return dst
}

// eachBeat decodes a pulse. A malformed one is refused before any beat is visited. visit may
// overwrite the beats up to the current one, which Fault.onPulse relies on.
func eachBeat(pulse []byte, visit func(beat)) error {
	if len(pulse)%beatLen != 0 {
		return fmt.Errorf("%w: pulse of %d bytes", errWire, len(pulse))
	}
	for u := binary.BigEndian.Uint64; len(pulse) > 0; pulse = pulse[beatLen:] {
		visit(beat{u(pulse), u(pulse[8:]), u(pulse[16:]), u(pulse[24:]), u(pulse[32:])})
	}
	return nil
}

// pulseLinger is how long a connection is kept without a pulse; less than idleTimeout.
const pulseLinger = time.Minute

// pulser gathers beats by host and sends them. It belongs to the goroutine that ticks,
// which never waits for a peer.
type pulser struct {
	t     *transport
	lines map[string]*pulseLine // by address
	// closed counts the lines that were given up.
	closed uint64
}

// pulseRoute caches the line to a replica's host, which saves resolving its address for every beat.
// epoch is the sum of two counters, of address changes and of closed lines, so either event
// invalidates all routes.
type pulseRoute struct {
	line  *pulseLine
	epoch uint64
}

// pulseLine leads to one host.
type pulseLine struct {
	next   []byte      // the pulse being gathered
	pulses chan []byte // to the goroutine that writes; closed to end it
	used   time.Time
}

// tick appends the ticks that are due to out and sends the pulses.
func (p *pulser) tick(ctx context.Context, out []raftpb.Message) []raftpb.Message {
	epoch := p.closed + p.t.registry.book.generation.Load()
	out = p.t.sleepers.tick(out, p.t.healthy(), func(b beat, r *pulseRoute) {
		if r.line == nil || r.epoch != epoch {
			*r = pulseRoute{p.lineTo(ctx, b), epoch}
		}
		if r.line != nil {
			r.line.next = b.appendTo(r.line.next)
		}
	})
	p.flush(time.Now())
	return out
}

// lineTo returns nil if the receiver has no known address: its group stays awake.
func (p *pulser) lineTo(ctx context.Context, b beat) *pulseLine {
	addr, _, err := p.t.registry.Resolve(b.shardID, b.to)
	if err != nil {
		return nil
	}
	line := p.lines[addr]
	if line == nil {
		line = &pulseLine{pulses: make(chan []byte, 1)}
		p.lines[addr] = line
		p.t.wg.Go(func() { p.t.sendPulses(ctx, addr, line.pulses) })
	}
	return line
}

// flush hands each gathered pulse to its writer without blocking, and closes lines that have been
// unused for pulseLinger.
func (p *pulser) flush(now time.Time) {
	for addr, line := range p.lines {
		switch {
		case len(line.next) > 0:
			select {
			case line.pulses <- line.next:
			default: // the peer is slow or away; its groups wake
			}
			line.next, line.used = make([]byte, 0, len(line.next)), now
		case now.Sub(line.used) > pulseLinger:
			close(line.pulses)
			delete(p.lines, addr)
			p.closed++
		}
	}
}

// sendPulses writes pulses to one host, dialling as needed, until the channel is closed or ctx
// ends. A failed pulse is not retried, because the next one carries the full state again.
func (t *transport) sendPulses(ctx context.Context, addr string, pulses <-chan []byte) {
	var conn net.Conn
	hangUp := func() {
		if conn != nil {
			socket.Raw(conn).Close()
			conn = nil
		}
	}
	defer hangUp()
	for {
		var pulse []byte
		select {
		case pulse = <-pulses:
		case <-ctx.Done():
		}
		if pulse == nil {
			return
		}
		if pulse = t.fault.onPulse(addr, pulse); len(pulse) == 0 {
			continue
		}
		if conn == nil {
			conn, _ = t.dial(ctx, addr, kindPulses) // dragonboat logs who cannot be reached
		}
		if conn != nil && writeFrame(conn, pulse) != nil {
			hangUp()
		}
	}
}

// onPulse applies a test's fault injection to a pulse, presenting each beat as a heartbeat. It
// filters in place.
func (f Fault) onPulse(to string, pulse []byte) []byte {
	if f == nil {
		return pulse
	}
	kept := pulse[:0]
	_ = eachBeat(pulse, func(b beat) { // made here
		if f(to, &raftpb.Message{Type: raftpb.Heartbeat, ShardID: b.shardID, From: b.from, To: b.to, Term: b.term, Commit: b.commit}) {
			kept = b.appendTo(kept)
		}
	})
	return kept
}
