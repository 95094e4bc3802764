package route_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

// At a byte a second, one put uses up a limit for hours.
func TestLimitsRefuseOnlyWhatHasNotBegun(t *testing.T) {
	for user, envs := range map[string]map[string]string{
		"fay": nil, // who has a quota
		"ada": {"replica.write_throttling_by_size": "1*reject*0"},
		"dan": {"replica.write_throttling_by_size": "1*delay*0"},
	} {
		t.Run(user, func(t *testing.T) {
			bothWays(t, gatetest.Options{Envs: envs}, func(t *testing.T, p pair) {
				p.origin.Must(t, gatetest.PutCall(user, "a", strings.Repeat("v", 20_000)))
				for stage, want := range map[gate.Stage]error{
					gate.Fresh: kv.ErrBusy, gate.NeverRetried: kv.ErrBusy,
					gate.Resumed: kv.ErrBusy, // which any client may claim
					gate.Locking: nil, gate.Free: nil,
				} {
					c := gatetest.PutCall(user, "a", "v")
					c.Stage, c.Until = stage, time.Now()
					require.ErrorIs(t, p.origin.Do(c).Err, want, stage)
				}
			})
		})
	}
}

func TestAWipeReachesAllShardsUnderAThrottle(t *testing.T) {
	bothWays(t, gatetest.Options{Shards: 4, Envs: map[string]string{"replica.write_throttling": "1*reject*0"}}, func(t *testing.T, p pair) {
		p.origin.Must(t, gatetest.WriteCall("root", load.MultiRemove, &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeAll}}))
		require.Zero(t, p.leader.Throttled())
	})
}

func TestAQuotaSlowsAScanInShortPages(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	n := gatetest.Start(t, gatetest.Options{Rules: strings.Replace(gatetest.Users, `"bytes": 1`, `"bytes": 100000`, 1)})
	for i := range 15 {
		n.Must(t, gatetest.PutCall("root", fmt.Sprint(i), strings.Repeat("v", 10_000)))
	}
	q, found, began := &kv.Range{Span: kv.Span{Upper: key.StoredEnd}}, 0, time.Now()
	for c := gatetest.QueryCall("fay", q); found < 15; found++ {
		require.Len(t, n.Must(t, c).Rows, 1)
		c.Stage, q.Lower = gate.Further, bytes.Clone(c.Next)
	}
	require.Greater(t, time.Since(began), 800*time.Millisecond)
}

func TestScansUnderAQuotaOnBytesAreNotInvitedToOtherServers(t *testing.T) {
	envs := map[string]string{"replica.read_throttling": "1M*reject*0"}
	n := gatetest.Start(t, gatetest.Options{Rules: gatetest.Users, Envs: envs})
	orderingFor := func(user string) []byte {
		q := &kv.Select{Slots: key.Slots{To: key.SlotCount}}
		q.MayScan, q.Turn = true, kv.TurnFirst
		return n.Must(t, gatetest.QueryCall(user, q)).Selected.Ordering
	}
	n.Await("the mark of the throttle", func() bool { return len(orderingFor("root")) > 0 })
	require.Empty(t, orderingFor("fay"))
}

// A leader whose release knows no stages refuses them all alike.
func TestWorkThatHasBegunOutlastsRefusals(t *testing.T) {
	t.Parallel()
	leader, links := gatetest.Start(t, gatetest.Options{}), gatetest.NewLinks(t)
	origin := gatetest.Start(t, gatetest.Options{Follows: true, Peers: links})
	origin.SetLeader(leader.Listen(leader.Port(leader.Mux()), gatetest.Server))
	links.Intercept.Store(new(func(send func() error) error {
		if links.Sent.Load() < 4 {
			return kv.ErrBusy
		}
		return send()
	}))
	c := gatetest.GetCall("root", "a")
	require.ErrorIs(t, origin.Do(c).Err, kv.ErrBusy)
	c.Stage = gate.Further
	origin.Must(t, c)
}

func TestATransactionIsNotRefusedForItsOwnCost(t *testing.T) {
	b := newBank(t, gatetest.Options{Envs: map[string]string{"replica.write_throttling": "1*reject*0"}})
	var parts []kv.Part
	for i := range kv.MaxTransactionKeys {
		parts = append(parts, adding(keyIn(i%bankShards, fmt.Sprint(i, "-")), 1))
	}
	require.Equal(t, kv.OK, b.run("id", parts...).Status)
	_, err := b.try("", parts...)
	require.ErrorIs(t, err, kv.ErrBusy, "the next one pays")
}

// interrupted returns a leader, and a server whose nth attempt to reach it is answered by failures[n].
func interrupted(t *testing.T, o gatetest.Options, failures map[int32]error) (leader, origin bank) {
	leader, links := newBank(t, o), gatetest.NewLinks(t)
	origin = bank{Node: gatetest.Start(t, gatetest.Options{Shards: bankShards, Follows: true, Peers: links}), t: t}
	origin.SetLeader(leader.Listen(leader.Port(leader.Mux()), gatetest.Server))
	var attempts atomic.Int32
	links.Intercept.Store(new(func(send func() error) error {
		failure := failures[attempts.Add(1)]
		if failure == nil || errors.Is(failure, kv.ErrTimeout) { // only the reply is lost
			return cmp.Or(send(), failure)
		}
		return failure
	}))
	return leader, origin
}

func TestATransactionThatHasMetALockPaysOnce(t *testing.T) {
	skip.IfShort(t)
	var many []kv.Part
	for i := range kv.MaxTransactionKeys - 1 {
		many = append(many, adding(keyIn(2, fmt.Sprint(i, "-")), 1))
	}
	for name, c := range map[string]struct {
		parts     []kv.Part
		contended int32 // the step
	}{
		"one shard":                   {many, 1},
		"at a lock":                   {append(slices.Clip(many), adding(keyIn(3, "commit"), 1)), 1},
		"at the commit":               {append(slices.Clip(many), adding(keyIn(0, "lock"), 1)), 2},
		"after it has paid for locks": {append(slices.Clip(many), adding(keyIn(3, "commit"), 1)), 2},
	} {
		t.Run(name, func(t *testing.T) {
			limited := gatetest.Options{Envs: map[string]string{"replica.write_throttling": "1*reject*0"}}
			_, b := interrupted(t, limited, map[int32]error{c.contended: kv.ErrContended})
			require.Equal(t, kv.OK, b.run("", c.parts...).Status)
			_, err := b.try("", many...)
			require.ErrorIs(t, err, kv.ErrBusy, "the next one waits for its cost")
		})
	}
}

func TestAWriteInDoubtOutlastsAFullDiskAndADenial(t *testing.T) {
	skip.IfShort(t)
	for _, refusal := range []error{kv.ErrNoSpace, kv.ErrDenied, gate.ErrStandby} {
		t.Run(refusal.Error(), func(t *testing.T) {
			leader, origin := interrupted(t, gatetest.Options{}, map[int32]error{1: refusal, 2: kv.ErrTimeout, 3: refusal, 4: refusal})
			add := func() error {
				w := &kv.Txn{HashKey: []byte("a"), Then: []kv.Mutation{{Kind: kv.KindAdd, Delta: 1}}}
				return origin.Do(gatetest.WriteCall("", load.Txn, w)).Err
			}
			require.ErrorIs(t, add(), refusal, "a first attempt ends at once")
			require.NoError(t, add())
			require.Equal(t, "1", leader.get("a"))
		})
	}
}
