package live

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
)

func TestParsePeers(t *testing.T) {
	require.Empty(t, parsePeers("0,3000,[]"))
	require.Equal(t,
		[]aerospikePeer{{"127.0.0.1:22400", ""}, {"10.0.0.1:3000", "db"}, {"[::1]:3000", "db"}, {"[::2]:4000", ""}},
		parsePeers("2,3000,[[B2,,[127.0.0.1:22400]],[C3,db,[10.0.0.1,[::1]]],[D4,,[[::2]:4000]]]"))
}

func TestParseMastered(t *testing.T) {
	require.Equal(t, []uint16{0, 15}, parseMastered("test2:0,1,////;test:7,2,gAE=,////", "test"))
	require.Empty(t, parseMastered("test:0", "test"))
}

func TestCreateIndex(t *testing.T) {
	listed := "ns=old:indexname=i:set=NULL:bin=b:type=GEOJSON:indextype=NONE:context=khAB==:exp=null:state=RW"
	require.Equal(t, "sindex-create:namespace=new;indexname=i;bin=b;type=geo2dsphere;context=khAB==", createIndex("new", pairs(listed, ":")))
}

func TestPlanScans(t *testing.T) {
	var a Aerospike
	one, two := aerospikePeer{address: "one"}, aerospikePeer{address: "two"}
	a.pending[1], a.pending[2], a.pending[3], a.pending[4] = true, true, true, true
	scans := a.plan(map[uint16]aerospikePeer{0: one, 1: one, 2: two, 3: one})
	require.Equal(t, []*partitionScan{{one, []uint16{1, 3}}, {two, []uint16{2}}}, scans)
}

func TestPlanHasEachPendingPartitionOnce(t *testing.T) {
	var a Aerospike
	var want, got []uint16
	r, masters := rand.New(rand.NewPCG(1, 2)), map[uint16]aerospikePeer{}
	for p := range uint16(aerospike.Partitions) {
		masters[p] = aerospikePeer{address: strconv.Itoa(r.IntN(3))}
		if a.pending[p] = r.IntN(4) > 0; a.pending[p] {
			want = append(want, p)
		}
	}
	scans := a.plan(masters)
	for _, s := range scans {
		require.LessOrEqual(t, len(s.partitions), scanPartitions)
		require.False(t, slices.ContainsFunc(s.partitions, func(p uint16) bool { return masters[p] != s.node }))
		got = append(got, s.partitions...)
	}
	slices.Sort(got)
	require.Equal(t, want, got)
	require.LessOrEqual(t, len(scans), len(want)/scanPartitions+3, "only the last scan of a node may be short")
}

// A copy waits for a source that is failing over, but neither for ever nor for an error that
// waiting cannot mend. It returns the error of its last round.
func TestWhenAnAerospikeCopyGivesUp(t *testing.T) {
	for _, tc := range []struct {
		name     string
		err      error // of every round
		progress []int // the rounds, counted from 0, that finish a partition
		retries  int
	}{
		{name: "complete"},
		{name: "denied", err: client.ErrDenied},
		{name: "disk full after progress", err: client.ErrDiskFull, progress: []int{0}},
		{name: "unavailable", err: client.ErrUnavailable, retries: 15},
		{name: "timed out", err: client.ErrTimeout, retries: 15},
		{name: "busy", err: client.ErrBusy, retries: 15},
		{name: "progress in each last retry", err: client.ErrBusy, progress: []int{15, 30}, retries: 45},
	} {
		synctest.Test(t, func(t *testing.T) {
			var a Aerospike
			for _, p := range tc.progress {
				a.pending[p] = true
			}
			begin, rounds := time.Now(), 0
			err := a.repeat(t.Context(), func(context.Context) error {
				a.pending[rounds] = false
				rounds++
				return tc.err
			})
			require.Equal(t, tc.err, err, tc.name)
			require.Equal(t, 1+tc.retries, rounds, tc.name)
			require.Equal(t, time.Duration(tc.retries)*time.Second, time.Since(begin), tc.name)
		})
	}
}

func TestInterruptEndsThePauseBetweenRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		time.AfterFunc(1500*time.Millisecond, interrupt)
		begin := time.Now()
		err := new(Aerospike).repeat(ctx, func(context.Context) error { return client.ErrBusy })
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, 1500*time.Millisecond, time.Since(begin))
	})
}
