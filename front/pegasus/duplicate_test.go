package pegasus

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/thrift/lib/go/thrift"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/setting"
)

func entry(name string, arg frame.Message) *rrdb.DuplicateEntry {
	e := &rrdb.DuplicateEntry{Code: new(base.TaskCode), RawMessage: base.BlobOf(frame.AppendMessage([]byte{thrift.STRUCT, 0, 0}, arg))}
	_ = frame.Decode(frame.AppendMessage(nil, bytesOf(name)), e.Code) // it travels as its name
	return e
}

func (p *peer) duplicate(entries ...*rrdb.DuplicateEntry) code.Status {
	var got rrdb.DuplicateResponse
	require.Equal(p.t, code.OK, p.call(frame.RPCDuplicate, &rrdb.DuplicateRequest{Entries: entries}, &got))
	return code.Status(got.GetError())
}

// A server of Pegasus aborts when it hears InvalidArgument.
func TestDuplicatesAreTakenWholeOrNotAtAll(t *testing.T) {
	s, p := alone(t)
	put := entry(frame.RPCPut, &rrdb.UpdateRequest{Key: recordKey("h", "1"), Value: bytesOf("v")})
	swollen := &rrdb.MultiRemoveRequest{HashKey: bytesOf(strings.Repeat("h", 60_000)), SortKeys: slices.Repeat([]*base.Blob{bytesOf("")}, 100_000)}
	for name, bad := range map[string]*rrdb.DuplicateEntry{
		"empty":     {},
		"increment": entry(frame.RPCIncr, &rrdb.IncrRequest{Key: recordKey("h", "n")}),
		"cut short": entry(frame.RPCMultiPut, &payload{thrift.LIST}),
		"no key":    entry(frame.RPCRemove, bytesOf("x")),
		"gigabytes": entry(frame.RPCMultiRemove, swollen),
	} {
		require.Equal(t, code.StatusNotSupported, p.duplicate(put, bad), name)
	}
	require.Equal(t, code.StatusBusy, s.dial("bob").duplicate(put))
	require.Empty(t, p.scan(everything()))
	require.Equal(t, code.StatusOK, p.duplicate(
		entry(frame.RPCMultiPut, &rrdb.MultiPutRequest{HashKey: bytesOf("h"), Kvs: []*rrdb.KeyValue{{Key: bytesOf("2")}, {Key: bytesOf("3")}}}),
		put, entry(frame.RPCMultiRemove, &rrdb.MultiRemoveRequest{HashKey: bytesOf("h"), SortKeys: []*base.Blob{bytesOf("1"), bytesOf("2")}}), put,
	))
	require.Equal(t, []string{"h/1", "h/3"}, p.scan(everything()))
	s.Drain()
	require.Equal(t, code.ObjectNotFound, p.call(frame.RPCDuplicate, &rrdb.DuplicateRequest{Entries: []*rrdb.DuplicateEntry{put}}, nil))
}

func TestDuplicatesKeepTheirExpiry(t *testing.T) {
	s, p := alone(t)
	s.Set(setting.DenyClients, "standby*write")
	require.Equal(t, code.StatusOK, p.duplicate(), "nothing at all")
	require.Equal(t, code.StatusOK, p.duplicate(
		entry(frame.RPCPut, &rrdb.UpdateRequest{Key: recordKey("h", "1"), ExpireTsSeconds: -1}),
		entry(frame.RPCMultiPut, &rrdb.MultiPutRequest{HashKey: bytesOf("h"), Kvs: []*rrdb.KeyValue{{Key: bytesOf("2")}, {Key: bytesOf("3")}, {Key: bytesOf("4")}}, ExpireTsSeconds: -2}),
		entry(frame.RPCPut, &rrdb.UpdateRequest{Key: recordKey("h", "3"), ExpireTsSeconds: 1}), // has expired on its way
		entry(frame.RPCRemove, recordKey("h", "4")),
	))
	q, got := everything(), rrdb.NewScanResponse()
	q.ReturnExpireTs, q.BatchSize = new(true), 0
	p.call(frame.RPCGetScanner, q, got)
	require.Len(t, got.Kvs, 2)
	require.Equal(t, []int32{-1, -2}, []int32{*got.Kvs[0].ExpireTsSeconds, *got.Kvs[1].ExpireTsSeconds})
}
