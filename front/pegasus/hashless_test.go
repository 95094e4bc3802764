package pegasus

import (
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestHashOfEveryCallForOneKey(t *testing.T) {
	all, writes := everyCall()
	maps.Copy(all, writes)
	for op, name := range map[load.Op]string{
		load.Get: frame.RPCGet, load.TTL: frame.RPCTTL, load.SortKeyCount: frame.RPCSortkeyCount,
		load.MultiGet: frame.RPCMultiGet, load.Put: frame.RPCPut, load.Remove: frame.RPCRemove, load.Incr: frame.RPCIncr,
		load.MultiPut: frame.RPCMultiPut, load.MultiRemove: frame.RPCMultiRemove,
		load.CheckAndSet: frame.RPCCheckAndSet, load.CheckAndMutate: frame.RPCCheckAndMutate,
	} {
		args, want := frame.AppendMessage(nil, all[name]), key.Hash([]byte("h"), nil)
		require.Equal(t, want, hashOfArgs(op, args), name)
		for n := range args {
			require.Contains(t, []uint64{0, want}, hashOfArgs(op, args[:n]), "%s, cut at %d", name, n)
		}
	}
	require.Equal(t, key.Hash(nil, []byte("s")), hashOfArgs(load.Get, frame.AppendMessage(nil, recordKey("", "s"))))
	require.Zero(t, hashOfArgs(load.Get, frame.AppendMessage(nil, bytesOf("\x00\x09short"))))
}

func TestRefusalsOfAClientWithoutHashes(t *testing.T) {
	skip.IfShort(t)
	standby := map[string]string{setting.DenyClients: "standby*write"}
	for name, tc := range map[string]struct {
		gatetest.Options
		usual, hashless code.Code
	}{
		"full disk": {gatetest.Options{DiskFull: true}, code.DiskInsufficient, code.CapacityExceeded},
		"reader":    {gatetest.Options{Rules: testRules}, code.ACLDeny, code.ServiceNotActive},
		"standby":   {gatetest.Options{Envs: standby}, code.OperationDisabled, code.ServiceNotActive},
		"follower":  {gatetest.Options{Follows: true}, code.InvalidState, code.InvalidState},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serve(t, "here", tc.Options)
			put := func(p *peer, hashKey string) code.Code {
				return p.call(frame.RPCPut, &rrdb.UpdateRequest{Key: recordKey(hashKey, "")}, nil)
			}
			p := s.dial("bob")
			require.Equal(t, tc.usual, put(p, ""), "the hash of this key is 0")
			require.Equal(t, tc.hashless, put(p, "h"))
			require.Equal(t, tc.hashless, put(p, ""), "the connection has been recognised")
			p.PartitionHash = key.Hash([]byte("h"), nil)
			require.Equal(t, tc.usual, put(p, "h"))

			own := s.dial("bob")
			own.Reroutes = true
			require.Equal(t, tc.usual, put(own, "h"))
		})
	}
}

func TestClientWithoutHashesReachesEveryShardOfItsOldPartition(t *testing.T) {
	s, _ := spread(t)
	s.Change(func(c *arion.TableConfig) {
		c.Routes = []*arion.TableRoute{{ID: gatetest.Table, PartitionCount: 1}, {ID: 7, PartitionCount: 4}}
	})
	p := s.dial("")
	var gets []frame.Message
	for i := range 20 {
		hashKey := fmt.Sprint("h", i)
		require.Equal(t, code.OK, p.put(hashKey, "s", hashKey), hashKey)
		require.Equal(t, hashKey, p.get(hashKey, "s"))
		var count rrdb.CountResponse
		require.Equal(t, code.OK, p.call(frame.RPCSortkeyCount, bytesOf(hashKey), &count))
		require.EqualValues(t, 1, count.Count)
		gets = append(gets, recordKey(hashKey, "s"))
	}
	p.send(frame.RPCGet, gets...)
	for range gets {
		var got rrdb.ReadResponse
		_, c := p.receive(&got)
		require.Equal(t, code.OK, c)
		require.NotEmpty(t, got.Value.Bytes())
	}
}
