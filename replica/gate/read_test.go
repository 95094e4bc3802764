package gate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
)

// Sort keys are not taken for whole keys, whatever they look like.
func TestHashKeysOfQueries(t *testing.T) {
	now := time.Unix(1000, 0)
	whole := key.AppendStored(nil, []byte("hash"), []byte("sort"))
	for _, tc := range []struct {
		query kv.Query
		want  string
	}{
		{&kv.Range{Want: kv.Want{HashKey: []byte("hash")}}, "hash"},
		{&kv.Lookup{Prefix: key.AppendStored(nil, []byte("hash"), nil), Keys: [][]byte{whole}, Want: kv.Want{HashKey: []byte("hash")}}, "hash"},
		{&kv.Lookup{Keys: [][]byte{whole}}, "hash"},
		{&kv.Lookup{Prefix: key.AppendStored(nil, nil, nil), Keys: [][]byte{whole}}, ""},
		{kv.Resume(1), ""},
	} {
		p := Pass{Request: Request{Op: load.MultiGet, Stale: true}, replica: &host.Replica{Load: new(load.Load)}, begin: now}
		p.query = tc.query
		p.observe()
		got := ""
		for _, k := range p.replica.Load.Reads.Top(10, now.Unix()) {
			got += string(k.Key)
		}
		require.Equal(t, tc.want, got, "%+v", tc.query)
	}
}
