package pegasus

import (
	"encoding/binary"
	"fmt"
	"math"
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
	"github.com/arionkv/arion/test/gatetest"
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

// The bytes are put together by hand, as a server of Pegasus sends them. It does not ask for its
// timestamps to be compared, so the last write to arrive wins.
func TestDuplicatesOfPegasusApplyInTheOrderOfArrival(t *testing.T) {
	_, p := alone(t)
	sized := func(s string) string { return string(binary.BigEndian.AppendUint32(nil, uint32(len(s)))) + s }
	p.put("h", "s", "local")
	for _, micros := range []uint64{math.MaxInt64, 1} {
		value := fmt.Sprint(micros)
		put := "\x0c\x00\x01" + sized("\x00\x01hs") + "\x0c\x00\x02" + sized(value) + "\x00"
		one := "\x0a\x00\x01" + string(binary.BigEndian.AppendUint64(nil, micros)) +
			"\x0c\x00\x02" + sized(frame.RPCPut) +
			"\x0c\x00\x03" + sized("\x0c\x00\x00"+put+"\x00") +
			"\x03\x00\x04\x7f" + "\x02\x00\x05\x00" + "\x00" // cluster 127; no verification
		var got payload
		require.Equal(t, code.OK, p.call(frame.RPCDuplicate, new(payload("\x0f\x00\x01\x0c\x00\x00\x00\x01"+one+"\x00\x00")), &got))
		require.Equal(t, "\x08\x00\x01\x00\x00\x00\x00", string(got[:7]))
		require.Equal(t, value, p.get("h", "s"))
	}
}

// Whatever an operator can mend must make the sender try again, not abort.
func TestSenderOfDuplicatesIsToldToWait(t *testing.T) {
	t.Parallel()
	var entries []*rrdb.DuplicateEntry
	for _, hashKey := range strings.Split("abcdefgh", "") {
		entries = append(entries, entry(frame.RPCPut, &rrdb.UpdateRequest{Key: recordKey(hashKey, "")}))
	}
	for name, o := range map[string]gatetest.Options{
		"full disk": {DiskFull: true}, "other partitions": {Shards: 2}, "other model": {Envs: map[string]string{setting.ModelName: "bins"}},
	} {
		require.Equal(t, code.StatusBusy, serve(t, name, o).dial("root").duplicate(entries...), name)
	}
}
