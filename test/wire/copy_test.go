package wire

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/shell/transfer/live"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// TestCopyAerospike copies a namespace of two nodes, which Arion plays, with an interruption.
func TestCopyAerospike(t *testing.T) {
	skip.IfShort(t)
	c := cluster.Start(t, cluster.Options{Replicas: 2})
	_, from := createBins(t, c, "old")
	table, to := createBins(t, c, "new")
	ctx, want := t.Context(), map[string]*client.BinRecord{}
	var records []*client.BinRecord
	for i := range 100 {
		r := client.BinName([]string{"", "s"}[i%2], fmt.Sprint(i))
		r.Generation, r.Bins = uint16(1+600*i), []bins.Op{{Code: bins.OpRead, Particle: bins.ParticleList, Name: "l", Value: []byte{0x91, byte(i)}}}
		if i%3 == 0 {
			r.Expires = time.Now().Add(time.Duration(1+i) * time.Hour)
		}
		records, want[string(r.Digest)] = append(records, r), r
	}
	refused, err := from.Restore(ctx, records)
	require.NoError(t, err)
	require.Empty(t, refused)
	conn := DialAerospike(t, c.Addr("replica1"))
	require.Equal(t, "ok", conn.Ask("sindex-create:ns=old;set=s;indexname=by_l;indextype=list;indexdata=l,numeric"))

	copied, interrupted := 0, errors.New("interrupted")
	a := live.Aerospike{
		From: live.AerospikeCluster{Seed: c.Addr("replica1"), Namespace: "old"}, To: table,
		Copied:  func(n int) { copied += n },
		Refused: func(what string, why error) { t.Errorf("%s: %v", what, why) },
		Keep:    func([]uint16) error { return interrupted },
	}
	require.ErrorIs(t, a.Records(ctx), interrupted)
	require.NotEmpty(t, a.Done)
	a.Keep = func([]uint16) error { return nil }
	require.NoError(t, a.Records(ctx))
	require.Len(t, a.Done, aerospike.Partitions)
	require.NoError(t, to.Scan(ctx, "", 0, func(got *client.BinRecord) error {
		r := want[string(got.Digest)]
		require.WithinDuration(t, r.Expires, got.Expires, time.Minute)
		got.Expires = r.Expires
		require.Equal(t, r, got)
		delete(want, string(got.Digest))
		return nil
	}))
	require.Empty(t, want)

	for since, want := range map[time.Duration]int{time.Hour: 0, -time.Hour: 50} {
		a.Done, a.Set, a.Since, copied = nil, "s", time.Now().Add(since), 0
		require.NoError(t, a.Records(ctx))
		require.Equal(t, want, copied)
	}
	require.Equal(t, "ok", conn.Ask("udf-put:filename=one.lua;content=ZnVuY3Rpb24gb25lKHIsIGEpIHJldHVybiBhICsgMSBlbmQ=;udf-type=LUA"))
	c.Eventually("the script is taken", func() error {
		if n, err := a.Scripts(ctx); n != 1 {
			return errors.Join(err, errors.New("none is listed"))
		}
		return nil
	})
	c.Eventually("the index is copied", func() error {
		_, err := a.Indexes(ctx)
		if got := conn.Ask("sindex/new"); got != "ns=new:indexname=by_l:set=s:bin=l:type=numeric:indextype=list:context=null:exp=null:state=RW" {
			return errors.Join(err, errors.New(got))
		}
		return err
	})
}
