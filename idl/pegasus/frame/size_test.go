package frame

import (
	"slices"
	"testing"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
)

// sized says how large it gets.
type sized struct{ *rrdb.ScanResponse }

func (s sized) EncodedSize() int {
	n := replyOverhead
	for _, kv := range s.Kvs {
		n += kv.Key.Len() + kv.Value.Len() + 22 // three field headers, two lengths, expiry and STOP
	}
	return n
}

func largeReply() Message {
	blob := base.BlobOf(make([]byte, 50))
	records := slices.Repeat([]*rrdb.KeyValue{{Key: blob, Value: blob, ExpireTsSeconds: new(int32(7))}}, 1000)
	return &sized{&rrdb.ScanResponse{Kvs: records, Server: "127.0.0.1:34801"}}
}

// A large reply takes one allocation, whatever its size, and wastes little.
func TestLargeRepliesAreOneAllocation(t *testing.T) {
	m := largeReply()
	for _, h := range []Header{{Name: RPCScan, Seq: 1}, {Proto: ProtoRDSN, Name: RPCScan, ID: 1}} {
		var b []byte
		if got := testing.AllocsPerRun(50, func() { b = AppendReply(nil, &h, "ERR_OK", m) }); got > 2 { // a pool under the race detector forgets
			t.Errorf("%v: %v allocations", h.Proto, got)
		}
		if cap(b) > len(b)+len(b)/2 {
			t.Errorf("%v: %d bytes reserved for %d", h.Proto, cap(b), len(b))
		}
	}
}

func BenchmarkAppendLargeReply(b *testing.B) {
	m, h := largeReply(), Header{Name: RPCScan, Seq: 1}
	b.ReportAllocs()
	for b.Loop() {
		AppendReply(nil, &h, "ERR_OK", m)
	}
}
