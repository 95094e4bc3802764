package thrift

import (
	"bufio"
	"bytes"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/thrift/dialect"
	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/test/thrifttest"
)

// decodeAll returns the calls that are not refused.
func decodeAll(sent []byte) (calls []exchange) {
	var d decoder
	d.in.from = bufio.NewReaderSize(bytes.NewReader(sent), bufferBytes)
	d.in.charge = func(int) error { return nil }
	var err error
	d.dialect, err = dialect.Detect(d.in.from)
	for inStep := err == nil; inStep; {
		var m message
		m, inStep = d.next(maxCallBytes)
		if m.refusal == nil {
			calls = append(calls, exchange{method: m.Method, args: m.args})
		}
	}
	return calls
}

func FuzzDecoder(f *testing.F) {
	for _, d := range thrifttest.Dialects {
		f.Add(encode(f, d, putting(h, k, k), getting(h, k)))
		f.Add(encode(f, d, exchange{method: "multi_put", args: &store.StoreMultiPutArgs{Items: []*store.Item{{}, nil}}}))
		f.Add(encode(f, d, exchange{method: "scan", args: &store.StoreScanArgs{Selection: &store.Range{Reverse: new(true)}}}))
		f.Add(encode(f, d, putting(h, k, make([]byte, 4<<20)))[:60])
		long := &store.StoreMultiGetArgs{SortKeys: make([][]byte, maxItems)}
		f.Add(encode(f, d, exchange{method: "multi_get", args: long})[:60])
	}
	f.Add(append([]byte("\x82\x21\x00\x03get"), bytes.Repeat([]byte{0x1c}, 500)...)) // nested structs
	f.Fuzz(func(t *testing.T, sent []byte) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		calls := decodeAll(sent)
		runtime.ReadMemStats(&after)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(128<<10+512*len(sent)))
		again := encode(t, framed, calls...)
		require.Equal(t, again, encode(t, framed, decodeAll(again)...))
	})
}
