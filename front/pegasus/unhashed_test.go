package pegasus

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/test/gatetest"
)

var eightKeys = []string{"k0", "k1", "k2", "k3", "k4", "k5", "k6", "k7"}

func putUnhashed(p *peer, sortKeys ...string) code.Status {
	req, reply := &rrdb.MultiPutRequest{HashKey: bytesOf("")}, rrdb.NewUpdateResponse()
	for _, k := range sortKeys {
		req.Kvs = append(req.Kvs, &rrdb.KeyValue{Key: bytesOf(k), Value: bytesOf("v" + k)})
	}
	require.Equal(p.t, code.OK, p.call(frame.RPCMultiPut, req, reply))
	return code.Status(reply.Error)
}

func countUnhashed(p *peer) int64 {
	reply := rrdb.NewCountResponse()
	require.Equal(p.t, code.OK, p.call(frame.RPCSortkeyCount, bytesOf(""), reply))
	require.Zero(p.t, reply.Error)
	return reply.Count
}

func TestEmptyHashKeyIsReadFromAllShardsInOrder(t *testing.T) {
	s, put := spread(t)
	for i, k := range eightKeys {
		put("", k)
		put(fmt.Sprint("h", i), k)
	}
	p := s.dial("")
	require.EqualValues(t, 8, countUnhashed(p))
	type request = rrdb.MultiGetRequest
	for name, tc := range map[string]struct {
		q      request
		want   []string
		status code.Status
	}{
		"all":           {request{}, eightKeys, code.StatusOK},
		"exactly all":   {request{MaxKvCount: 8}, eightKeys, code.StatusOK},
		"first three":   {request{MaxKvCount: 3}, eightKeys[:3], code.StatusIncomplete},
		"last three":    {request{MaxKvCount: 3, Reverse: true}, eightKeys[5:], code.StatusIncomplete},
		"six bytes":     {request{MaxKvSize: 6}, eightKeys[:2], code.StatusIncomplete},
		"between":       {request{StartSortkey: bytesOf("k2"), StopSortkey: bytesOf("k5"), StopInclusive: true}, eightKeys[3:6], code.StatusOK},
		"filtered":      {request{SortKeyFilterType: rrdb.FilterType_FT_MATCH_POSTFIX, SortKeyFilterPattern: bytesOf("6")}, eightKeys[6:7], code.StatusOK},
		"named":         {request{SortKeys: []*base.Blob{bytesOf("k7"), bytesOf("no"), bytesOf("k0"), bytesOf("k1")}}, []string{"k7", "k0", "k1"}, code.StatusOK},
		"unknown match": {request{SortKeyFilterType: 9}, nil, code.StatusInvalidArgument},
	} {
		var reply rrdb.MultiGetResponse
		require.Equal(t, code.OK, p.call(frame.RPCMultiGet, &tc.q, &reply), name)
		var got []string
		for _, r := range reply.Kvs {
			got = append(got, string(r.Key.Bytes()))
			require.Equal(t, "v"+string(r.Key.Bytes()), string(r.Value.Bytes()), name)
		}
		require.Equal(t, tc.want, got, name)
		require.EqualValues(t, tc.status, reply.Error, name)
	}
}

func TestWriteToTheEmptyHashKeyNeedsOneShard(t *testing.T) {
	s, _ := spread(t)
	p := s.dial("")
	require.Equal(t, code.StatusInvalidArgument, putUnhashed(p, eightKeys...))
	require.Zero(t, countUnhashed(p), "nothing of it is written")
	for _, k := range eightKeys {
		require.Equal(t, code.StatusOK, putUnhashed(p, k), "in whichever shard")
	}
	require.EqualValues(t, 8, countUnhashed(p))

	one := serve(t, "one", gatetest.Options{}).dial("")
	require.Equal(t, code.StatusOK, putUnhashed(one, eightKeys...))
	require.EqualValues(t, 8, countUnhashed(one))
}
