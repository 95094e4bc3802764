package pegasus

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// everyCall has valid arguments about the hash key "h" for each call that is answered.
func everyCall() (reads, writes map[string]frame.Message) {
	h, k := bytesOf("h"), recordKey("h", "")
	reads = map[string]frame.Message{
		frame.RPCGet: k, frame.RPCTTL: k, frame.RPCSortkeyCount: h, frame.RPCMultiGet: &rrdb.MultiGetRequest{HashKey: h},
		frame.RPCBatchGet: &rrdb.BatchGetRequest{Keys: []*rrdb.FullKey{{HashKey: h}}}, frame.RPCGetScanner: everything(), frame.RPCScan: &rrdb.ScanRequest{},
	}
	return reads, map[string]frame.Message{
		frame.RPCPut: &rrdb.UpdateRequest{Key: k}, frame.RPCRemove: k, frame.RPCIncr: &rrdb.IncrRequest{Key: k},
		frame.RPCMultiPut:       &rrdb.MultiPutRequest{HashKey: h, Kvs: []*rrdb.KeyValue{{}}},
		frame.RPCMultiRemove:    &rrdb.MultiRemoveRequest{HashKey: h, SortKeys: []*base.Blob{h}},
		frame.RPCCheckAndSet:    &rrdb.CheckAndSetRequest{HashKey: h},
		frame.RPCCheckAndMutate: &rrdb.CheckAndMutateRequest{HashKey: h, MutateList: []*rrdb.Mutate{{}}},
	}
}

func TestFrameErrorsOfEveryCall(t *testing.T) {
	skip.IfShort(t)
	for name, tc := range map[string]struct {
		gatetest.Options
		backup      bool
		read, write string
	}{
		"follower":       {gatetest.Options{Follows: true}, false, "ERR_INVALID_STATE", "ERR_INVALID_STATE"},
		"backup request": {gatetest.Options{Follows: true}, true, "ERR_OK", "ERR_INVALID_STATE"},
		"full disk":      {gatetest.Options{DiskFull: true}, false, "ERR_OK", "ERR_DISK_INSUFFICIENT"},
		"reader":         {gatetest.Options{Rules: testRules}, false, "ERR_OK", "ERR_ACL_DENY"},
		"standby":        {gatetest.Options{Envs: map[string]string{setting.DenyClients: "standby*write"}}, false, "ERR_OK", "ERR_OPERATION_DISABLED"},
		"other model":    {gatetest.Options{Envs: map[string]string{setting.ModelName: "ordered"}}, false, "ERR_INVALID_PARAMETERS", "ERR_INVALID_PARAMETERS"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := serve(t, "here", tc.Options).dial("bob")
			p.Proto, p.Backup = frame.ProtoTHFT1, tc.backup
			reads, writes := everyCall()
			for call, arg := range reads {
				require.Equal(t, tc.read, p.call(call, arg, nil).String(), call)
			}
			for call, arg := range writes {
				want := tc.write
				if tc.DiskFull && (call == frame.RPCRemove || call == frame.RPCMultiRemove) {
					want = "ERR_OK" // they are the way to free it
				}
				require.Equal(t, want, p.call(call, arg, nil).String(), call)
			}
		})
	}
}

func TestEveryCallIsCountedUnderItsOwnName(t *testing.T) {
	s, p := alone(t)
	all, writes := everyCall()
	maps.Copy(all, writes)
	counts := s.Host.Route(gatetest.Table).At(0).Load
	for op := range load.CheckAndMutate + 1 {
		name := "RPC_RRDB_RRDB_" + strings.ToUpper(op.String())
		require.Equal(t, code.OK, p.call(name, all[name], nil), name)
		require.EqualValues(t, 1, counts.Totals().Requests[op], name)
	}
}

// A client would repeat a call about a partition under the same index, and miss half of it.
func TestOnlyCallsAboutOneHashKeyAreToldOfMorePartitions(t *testing.T) {
	s, _ := alone(t)
	s.double()
	all, writes := everyCall()
	maps.Copy(all, writes)
	for name, arg := range all {
		p := s.dial("root")
		if name != frame.RPCBatchGet && name != frame.RPCGetScanner && name != frame.RPCScan {
			require.Equal(t, code.ObjectNotFound, p.call(name, arg, nil), name)
		}
		require.Equal(t, code.OK, p.call(name, arg, nil), name)
	}
}

// Requests are pooled with their buffers, and writes are answered from other goroutines.
func TestPipelinedCallsKeepTheirOrderAndTheirOwnAnswers(t *testing.T) {
	const keys, rounds = 10, 8
	_, p := alone(t)
	var increments, gets []frame.Message
	for i := range keys {
		k := recordKey("h", strings.Repeat("s", i*maxIdleKey/4))
		increments, gets = append(increments, &rrdb.IncrRequest{Key: k, Increment: int64(i)}), append(gets, k)
	}
	p.Seq = -1
	p.send(frame.RPCIncr, slices.Repeat(increments, rounds)...)
	for range keys * rounds {
		var got rrdb.IncrResponse
		seq, c := p.receive(&got)
		require.Equal(t, code.OK, c)
		require.EqualValues(t, seq%keys*(1+seq/keys), got.NewValue_, seq)
	}
	p.send(frame.RPCGet, slices.Repeat(gets, rounds)...)
	for range keys * rounds {
		var got rrdb.ReadResponse
		seq, _ := p.receive(&got)
		require.Equal(t, fmt.Sprint(seq%keys*rounds), string(got.Value.Bytes()), seq)
	}
}

// The rows are the check types by their numbers on the wire. A column has y if the check passes, - if
// it does not, and ! if the request is invalid.
func TestWhatEachCheckTypeMeans(t *testing.T) {
	_, p := alone(t)
	values := []string{"absent", "", "5", "15", "51", "151", "4", "0x5", "x"} // the operand is 5
	for _, v := range values[1:] {
		p.put("h", v, v)
	}
	for check, want := range []string{
		"yyyyyyyyy", "y--------", "yy-------", "-yyyyyyyy", "--yyyyyyy", // existence
		"--yyyy-y-", "--y-y----", "--yy---y-", // anywhere, prefix, postfix
		"-y-y-yyy-", "-yyy-yyy-", "--y------", "--y-y---y", "----y---y", // bytes
		"-!----y-!", "-!y---yy!", "-!y----y!", "-!yyyy-y!", "-!-yyy--!", // integers
	} {
		outcomes := ""
		for _, v := range values {
			var got rrdb.CheckAndSetResponse
			p.call(frame.RPCCheckAndSet, &rrdb.CheckAndSetRequest{
				HashKey: bytesOf("h"), CheckSortKey: bytesOf(v), CheckType: rrdb.CasCheckType(check), CheckOperand: bytesOf("5"),
				SetDiffSortKey: true, SetSortKey: bytesOf("target"), ReturnCheckValue: true,
			}, &got)
			outcomes += map[int32]string{0: "y", 13: "-", 4: "!"}[got.Error]
			require.Equal(t, v != "absent", got.CheckValueExist)
			require.Equal(t, strings.TrimPrefix(v, "absent"), string(got.CheckValue.Bytes()), "whatever the outcome")
		}
		require.Equal(t, want, outcomes, rrdb.CasCheckType(check))
	}
}
