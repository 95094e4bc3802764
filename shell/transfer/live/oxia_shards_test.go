package live

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/zeebo/xxh3"
	"google.golang.org/grpc/metadata"

	"github.com/arionkv/arion/client"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// catchUp runs a copy, and again if a slow machine has made a shard seem silent.
func catchUp(t *testing.T, o *Oxia, shards ...*oxiaSource) {
	for behind := true; behind; {
		require.NoError(t, o.Run(t.Context(), false))
		behind = false
		for i, s := range shards {
			_, log := s.snapshot()
			behind = behind || o.State[int64(i)].Changes < int64(len(log))
		}
	}
}

// Written with another partition key, the same key is another record, in another shard.
func TestKeyThatMovesToAnotherShard(t *testing.T) {
	for _, partitions := range []int{1, 2} {
		shards, _, o := startShardedCopy(t, 2, partitions)
		shards[0].put("k", "old")
		require.NoError(t, o.Run(t.Context(), false))
		shards[0].delete("k")
		shards[1].put("k", "new")
		catchUp(t, o, shards...)
		require.Equal(t, []string{"k=new"}, copiedRecords(t, o), "%d partitions", partitions)
	}
}

func TestIndexEntriesStayWithTheirRecords(t *testing.T) {
	shards, _, o := startShardedCopy(t, 2, 2)
	for _, k := range []string{"a", "b", "c"} {
		shards[0].put(k, "0")
	}
	shards[1].put("a", "1")
	shards[0].index = map[string][]string{"": {"a"}, "x": {"a", "b", "gone"}, "xy": {"b"}}
	shards[1].index = map[string][]string{"z": {"a"}}
	o.Indexes = []string{"i", "unknown"}
	for range 2 { // by the scan, then by a notification
		catchUp(t, o, shards...)
		var got []string
		for r, err := range o.To.Scan(t.Context(), "", "") {
			require.NoError(t, err)
			got = append(got, fmt.Sprintf("%s=%s %v", r.Key, r.Value, r.Indexes))
		}
		require.ElementsMatch(t, []string{"a=0 [{i } {i x}]", "a=1 [{i z}]", "b=0 [{i x} {i xy}]", "c=0 []"}, got)
		shards[0].put("b", "0")
	}
}

// Clients would look for some of the records in another partition than the copy chose.
func TestUnevenShardsNeedOnePartition(t *testing.T) {
	for partitions, fits := range map[int]bool{1: true, 2: false} {
		shards, _, o := startShardedCopy(t, 2, partitions)
		all := shards[0].assignment.Assignments
		all[0].GetInt32HashRange().MaxHashInclusive = 1<<30 - 1
		all[1].GetInt32HashRange().MinHashInclusive = 1 << 30
		if err := o.Run(t.Context(), false); fits {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, "one partition")
		}
	}
}

// oxiaHistory makes seeded random changes to a namespace, and knows what it holds. Key number i
// belongs to shard i modulo their number.
type oxiaHistory struct {
	random *rand.Rand
	shards []*oxiaSource
	values [10]string
}

func (h *oxiaHistory) change() {
	i, j := h.random.IntN(len(h.values)), h.random.IntN(len(h.values))
	shard := h.shards[i%len(h.shards)]
	switch h.random.IntN(6) {
	case 0:
		for _, s := range h.shards {
			s.deleteRange(strconv.Itoa(i), strconv.Itoa(j))
		}
		clear(h.values[i:max(i, j)])
	case 1:
		shard.delete(strconv.Itoa(i))
		h.values[i] = ""
	default:
		h.values[i] = strconv.Itoa(h.random.Int())
		shard.put(strconv.Itoa(i), h.values[i])
	}
}

func (h *oxiaHistory) records() (all []string) {
	for i, value := range h.values {
		if value != "" {
			all = append(all, fmt.Sprint(i, "=", value))
		}
	}
	return all
}

// The source changes between the pages of the scan, and between runs.
func TestOxiaCopyAgainstAModel(t *testing.T) {
	for _, partitions := range []int{1, 4} {
		shards, _, o := startShardedCopy(t, 4, partitions)
		h := &oxiaHistory{random: rand.New(rand.NewPCG(1, 2)), shards: shards}
		o.Copied = func(int) {
			if last := o.State[3]; last == nil || !last.Copied {
				h.change()
			}
		}
		for run := range 3 {
			for range 12 {
				h.change()
			}
			catchUp(t, o, shards...)
			require.Equal(t, h.records(), copiedRecords(t, o), "%d partitions, run %d", partitions, run)
		}
	}
}

// docs/reference/oxia.md: partition keys cannot be read, but lookups by them still find their records.
func TestRecordsAreFoundByTheirPartitionKeys(t *testing.T) {
	shards, _, o := startShardedCopy(t, 4, 4)
	tenants := strings.Fields("a b c d e f g h i j k l")
	for _, tenant := range tenants {
		shards[uint32(xxh3.HashString(tenant))>>30].put("of "+tenant, "v")
	}
	require.NoError(t, o.Run(t.Context(), false))
	for _, tenant := range tenants {
		_, err := o.To.GetWith(t.Context(), "of "+tenant, tenant)
		require.NoError(t, err, tenant)
	}
}

// Each call to the source fails in turn. The run must say so, and the next one must finish from
// the state that was saved. In particular, a failed read is not a deleted record.
func TestOxiaCopyFailsAtEveryCall(t *testing.T) {
	// Assignments, position, three for the index, scan, position, notifications, and three reads.
	for failing := range int64(11) {
		source, o := startOxiaCopy(t, "a", "b", "c")
		source.index, o.Indexes = map[string][]string{"x": {"a"}}, []string{"i"}
		var calls atomic.Int64
		source.onCall = func(context.Context) error {
			if calls.Add(1) == failing+1 {
				return io.ErrClosedPipe
			}
			return nil
		}
		change := sync.OnceFunc(func() { source.put("a", "new"); source.delete("b") })
		saved := []byte("{}")
		o.Keep = func(state OxiaState) (err error) {
			change()
			saved, err = json.Marshal(state)
			return err
		}
		require.ErrorContains(t, o.Run(t.Context(), true), io.ErrClosedPipe.Error(), "call %d", failing)

		o.State = nil
		require.NoError(t, json.Unmarshal(saved, &o.State))
		catchUp(t, o, source)
		require.Equal(t, []string{"a=new", "c=old"}, copiedRecords(t, o), "call %d", failing)
	}
}

func TestOxiaCopyDoesNotAdvancePastARefusedWrite(t *testing.T) {
	shards, target, o := startShardedCopy(t, 1, 1)
	for _, step := range []struct {
		change func()
		want   []string
	}{
		{func() { shards[0].put("a", "1"); shards[0].put("b", "1") }, []string{"a=1", "b=1"}},
		{func() { shards[0].put("a", "2") }, []string{"a=2", "b=1"}},
		{func() { shards[0].delete("a") }, []string{"b=1"}},
		{func() { shards[0].deleteRange("a", "z") }, nil},
	} {
		step.change()
		denied := target.Script(fakekv.Match{RPC: frame.RPCArionUpdate}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		require.ErrorIs(t, o.Run(t.Context(), true), client.ErrDenied)
		denied.Remove()
		catchUp(t, o, shards...)
		require.Equal(t, step.want, copiedRecords(t, o))
	}
}

func TestTokenGoesWithEveryCall(t *testing.T) {
	shards, _, o := startShardedCopy(t, 2, 1)
	for i, s := range shards {
		s.put(strconv.Itoa(i), "v")
		s.onCall = func(ctx context.Context) error {
			if !slices.Equal(metadata.ValueFromIncomingContext(ctx, "authorization"), []string{"Bearer secret"}) {
				return errors.New("who is this")
			}
			return nil
		}
	}
	require.ErrorContains(t, o.Run(t.Context(), false), "who is this")
	o.Token = "secret"
	require.NoError(t, o.Run(t.Context(), false))
	require.Equal(t, []string{"0=v", "1=v"}, copiedRecords(t, o))

	o.From = "tls://" + o.From
	require.Error(t, o.Run(t.Context(), false), "there is no fallback to plain text")
}

// Session numbers are unique only within a shard.
func TestSessionsOfDifferentShardsStayApart(t *testing.T) {
	shards, _, o := startShardedCopy(t, 2, 1)
	for i, owner := range []string{"ada", "bob"} {
		shards[i].put(owner, "v").Version = &wire.Version{SessionId: new(int64(7)), ClientIdentity: &owner}
	}
	require.NoError(t, o.Run(t.Context(), false))
	for session, err := range o.To.Sessions(t.Context()) {
		require.NoError(t, err)
		require.Equal(t, 5*time.Minute, session.Timeout)
		if session.Identity == "ada" {
			require.NoError(t, o.To.EndSession(t.Context(), session))
		}
	}
	require.Equal(t, []string{"bob=v"}, copiedRecords(t, o))
}

func TestInterruptEndsFollowingWellOnlyAfterTheScan(t *testing.T) {
	source, o := startOxiaCopy(t, "a", "b")
	scanning, stopScanning := context.WithCancel(t.Context())
	following, stopFollowing := context.WithCancel(t.Context())
	source.onFollow = func(stream context.Context) { stopFollowing(); <-stream.Done() }
	o.Copied = func(int) { stopScanning() }
	require.Error(t, o.Run(scanning, true))
	require.NoError(t, o.Run(following, true))
	require.Equal(t, []string{"a=old", "b=old"}, copiedRecords(t, o))
}

func TestShardWithoutHashesIsRefused(t *testing.T) {
	source, o := startOxiaCopy(t)
	hashes := source.assignment.Assignments[0].GetInt32HashRange()
	hashes.MinHashInclusive, hashes.MaxHashInclusive = 2, 1
	require.ErrorContains(t, o.Run(t.Context(), false), "empty hash range")
}
