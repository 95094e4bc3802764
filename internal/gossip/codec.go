package gossip

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/cursor"
)

// Every message begins with a kind byte whose upper half is the format version (0 so far) and is refused if unknown.
const (
	kindEndpoint = 0x01 // metadata of a member
	kindDelta    = 0x02 // some reports of one node
	kindState    = 0x03 // all reports of all nodes that the sender knows of
)

// Limits on what is believed from the network.
const (
	maxText         = 255     // bytes of a text in an endpoint
	maxReports      = 1 << 16 // reports of one node: far beyond what one machine can host
	maxOrigins      = 2048    // nodes in one state
	maxStateReports = 1 << 19 // reports in one state of all nodes
	minReportBytes  = 11      // of an encoded report: every field takes one
)

var errMalformed = errors.New("gossip: malformed message")

// appendEndpoint writes
//
//	┌──────┬─────────┬──────┬────────┬──────────────────────────────────────┐
//	│ 0x01 │ role u8 │ id v │ boot v │ 5 × (length u8, text): rpc, raft,    │
//	│      │         │      │        │ gossip address, version, zone        │
//	└──────┴─────────┴──────┴────────┴──────────────────────────────────────┘
//
// where v is an unsigned varint.
func appendEndpoint(dst []byte, e *arion.NodeEndpoint) []byte {
	dst = append(dst, kindEndpoint, byte(e.Role))
	dst = binary.AppendUvarint(dst, uint64(e.NodeID))
	dst = binary.AppendUvarint(dst, uint64(e.Boot))
	for _, s := range []string{e.RPCAddress, e.RaftAddress, e.GossipAddress, e.Version, e.Zone} {
		s = s[:min(len(s), maxText)]
		dst = append(dst, byte(len(s)))
		dst = append(dst, s...)
	}
	return dst
}

func decodeEndpoint(b []byte) (*arion.NodeEndpoint, error) {
	d := newDecoder(b)
	d.kind(kindEndpoint)
	e := &arion.NodeEndpoint{Role: arion.NodeRole(d.Byte()), NodeID: d.int(), Boot: d.int()}
	e.RPCAddress, e.RaftAddress, e.GossipAddress = d.text(), d.text(), d.text()
	e.Version, e.Zone = d.text(), d.text()
	if e.NodeID <= 0 {
		d.Fail("invalid node id")
	}
	return e, d.Finish()
}

// delta is the report of one replica. node and boot identify the process that made it, which need
// not be the sender, and seq counts that process's calls of SetReports.
type delta struct {
	node, boot int64
	seq        uint64
	report     *arion.ReplicaReport
}

// packDelta encodes as many of the reports as fit in a packet and says how many that were; always at least one.
//
//	┌──────┬──────┬───────┬───────┬────────────────────┐
//	│ 0x02 │ id v │ boot v│ seq v │ reports to the end │
//	└──────┴──────┴───────┴───────┴────────────────────┘
func packDelta(node, boot int64, seq uint64, reports []*arion.ReplicaReport) ([]byte, int) {
	const room = packetSize - 200 // for memberlist's label, encryption and compound headers
	b := appendDeltaHeader(nil, node, boot, seq)
	for i, r := range reports {
		if b = appendReport(b, r); len(b) > room {
			return b, i + 1
		}
	}
	return b, len(reports)
}

func appendDeltaHeader(dst []byte, node, boot int64, seq uint64) []byte {
	dst = append(dst, kindDelta)
	dst = binary.AppendUvarint(dst, uint64(node))
	dst = binary.AppendUvarint(dst, uint64(boot))
	return binary.AppendUvarint(dst, seq)
}

func (n delta) encode() []byte {
	return appendReport(appendDeltaHeader(nil, n.node, n.boot, n.seq), n.report)
}

// decodeDelta reads a packet of packDelta. All of its deltas have the same origin and sequence
// number. Like the other decoders it copies what it returns, and the result is meaningless after an
// error.
func decodeDelta(b []byte) ([]delta, error) {
	d := newDecoder(b)
	d.kind(kindDelta)
	node, boot, seq := d.int(), d.int(), d.Uint()
	var out []delta
	for d.Len() > 0 && len(out) < packetSize {
		out = append(out, delta{node, boot, seq, d.report()})
	}
	return out, d.Finish()
}

// origin is all that one node reported, as of its sequence number.
type origin struct {
	node, boot int64
	seq        uint64
	reports    []*arion.ReplicaReport
}

// encodeState writes the kind, the number of origins, and each: id, boot, seq, number of reports, reports.
// Then come the number of later deltas, and each as in a packet of one report.
func encodeState(origins []origin, later ...delta) []byte {
	b := []byte{kindState}
	b = binary.AppendUvarint(b, uint64(len(origins)))
	for _, o := range origins {
		b = binary.AppendUvarint(b, uint64(o.node))
		b = binary.AppendUvarint(b, uint64(o.boot))
		b = binary.AppendUvarint(b, o.seq)
		b = binary.AppendUvarint(b, uint64(len(o.reports)))
		for _, r := range o.reports {
			b = appendReport(b, r)
		}
	}
	b = binary.AppendUvarint(b, uint64(len(later)))
	for _, n := range later {
		b = append(b, n.encode()...)
	}
	return b
}

// decodeState is the inverse of encodeState. Each count is checked against the remaining bytes
// and against its limit before the elements are allocated.
func decodeState(b []byte) (out []origin, later []delta, err error) {
	d := newDecoder(b)
	d.kind(kindState)
	total := 0
	for n := d.count(4, maxOrigins); n > 0 && d.OK(); n-- {
		o := origin{node: d.int(), boot: d.int(), seq: d.Uint()}
		m := d.count(minReportBytes, maxReports)
		if total += m; total > maxStateReports {
			d.Fail("too many reports")
		}
		for ; m > 0 && d.OK(); m-- {
			o.reports = append(o.reports, d.report())
		}
		out = append(out, o)
	}
	for n := d.count(minReportBytes, maxQueuedDeltas); n > 0 && d.OK(); n-- {
		d.kind(kindDelta)
		later = append(later, delta{d.int(), d.int(), d.Uint(), d.report()})
	}
	return out, later, d.Finish()
}

// appendReport writes a byte for the state, one for flags, and nine varints. Negative numbers
// become 0, as the receiver would refuse them. Member lists and error texts are left out; the meta
// servers get those with the periodic sync call.
func appendReport(b []byte, r *arion.ReplicaReport) []byte {
	flags := byte(0)
	if r.LeaseValid {
		flags = 1
	}
	b = append(b, byte(r.State), flags)
	for _, v := range []int64{int64(r.TableID), int64(r.Shard), r.ReplicaID, r.Term, r.LeaderReplicaID, r.AppliedIndex, r.SizeBytes, int64(r.FirstSlot), int64(r.EndSlot)} {
		b = binary.AppendUvarint(b, uint64(max(v, 0)))
	}
	return b
}

// decoder reads messages.
type decoder struct{ cursor.Cursor }

func newDecoder(b []byte) decoder { return decoder{cursor.New(b, errMalformed)} }

func (d *decoder) kind(want byte) {
	if d.Byte() != want {
		d.Fail("unexpected message kind or version")
	}
}

// atMost returns v, or fails if it is above limit.
func (d *decoder) atMost(v, limit uint64) uint64 {
	if v > limit {
		d.Fail("number out of range")
		return 0
	}
	return v
}

func (d *decoder) int() int64   { return int64(d.atMost(d.Uint(), math.MaxInt64)) }
func (d *decoder) int32() int32 { return int32(d.atMost(d.Uint(), math.MaxInt32)) }

func (d *decoder) text() string { return d.Text(int(d.Byte())) }

// count reads a number of elements of at least width bytes each.
func (d *decoder) count(width, limit int) int {
	return int(d.atMost(uint64(d.Count(width)), uint64(limit)))
}

func (d *decoder) report() *arion.ReplicaReport {
	r := &arion.ReplicaReport{State: arion.ReplicaState(d.Byte()), LeaseValid: d.Byte()&1 != 0}
	r.TableID, r.Shard, r.ReplicaID = d.int32(), d.int32(), d.int()
	r.Term, r.LeaderReplicaID, r.AppliedIndex, r.SizeBytes = d.int(), d.int(), d.int(), d.int()
	r.FirstSlot, r.EndSlot = d.int32(), d.int32()
	return r
}
