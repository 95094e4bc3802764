package chaos

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// These tests have networks that half work. Each logs the time that the cluster takes to recover.

// recoveryBound is three times the five seconds that are promised, for the sake of a busy machine. TCP
// alone would take far longer. Only the long form judges by it.
const recoveryBound = 15 * time.Second

// TestLeaseWithUnequalTimeouts cuts off a leader whose election timeout is ten times that of its
// followers. Once they have overwritten a record, it must not answer with the former value.
func TestLeaseWithUnequalTimeouts(t *testing.T) {
	skip.IfShort(t)
	s := newScene(t, cluster.StartNetworked(t, cluster.ProcessOptions{}))
	const patient = "replica1"
	s.Configure(patient, "ARION_RAFT_ELECTION_TICKS=50")
	s.must(s.Restart(patient))

	pool := rpc.NewPool(rpc.PoolOptions{})
	defer pool.Close()
	hashKey := []byte("leased")
	hash, record := key.Hash(hashKey, nil), &base.Blob{Data: key.Append(nil, hashKey, nil)}
	call := func(server, name string, arg, answer frame.Message) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		h := frame.Header{Name: name, AppID: s.info.ID, PartitionIndex: key.PartitionIndex(hash, int32(s.info.Partitions)), PartitionHash: hash, Reroutes: true}
		return pool.CallPartition(ctx, s.Addr(server), h, arg, answer)
	}
	put := func(value string) error {
		return call(s.leader().Server, frame.RPCPut, &rrdb.UpdateRequest{Key: record, Value: &base.Blob{Data: []byte(value)}}, &rrdb.UpdateResponse{})
	}
	s.await("the first write", func() error { return put("old") })
	read := func() error { return call(patient, frame.RPCGet, record, &rrdb.ReadResponse{}) }
	s.await("a lease of "+patient, func() error {
		l := s.leader()
		if l.Server != patient {
			err := s.view.Transfer(t.Context(), l, s.replica(patient).ReplicaID)
			return errors.Join(errors.New(l.Server+" leads"), err)
		}
		return errors.Join(read(), read()) // the first read begins the lease
	})

	for _, other := range s.others(patient) {
		s.must(s.CutOneWay(patient, other), s.CutOneWay(other, patient))
	}
	took := s.await("a write at another leader", func() error {
		if s.leader().Server == patient {
			return errors.New("none is elected")
		}
		return put("new")
	})
	var answer rrdb.ReadResponse
	err := call(patient, frame.RPCGet, record, &answer)
	t.Logf("overwritten %v after the cut; the error of the read at the former leader: %v", took, err)
	if err == nil {
		require.Equal(t, "new", string(answer.GetValue().Data), "a stale read")
	}
	s.awaitOutput("doctor", "election_ticks")
}

// TestReturnAfterALongCut drops all packets between a follower and the other servers for a minute, by
// when TCP retransmits only once a minute. After the heal the other follower is killed, so that
// every write needs the first.
func TestReturnAfterALongCut(t *testing.T) {
	skip.IfShort(t)
	onlyLong(t)
	s := newLossyScene(t)
	s.awaitWrite(100)
	followers := s.others(s.leader().Server)
	s.must(s.Drop(followers[0], s.Names(), 0))
	for _, name := range s.Names() {
		s.must(s.Drop(name, followers[:1], 0))
	}
	stop := s.keepWriting(100, 100*time.Millisecond)
	time.Sleep(time.Minute)
	stop()
	s.must(s.PassAll(), s.Kill(followers[1]))
	took := s.awaitWrite(100)
	t.Logf("the server took part in a write %v after the heal", took)
	require.Less(t, took, recoveryBound)
}

// TestReturnAtAnotherAddress moves a server as a pod moves: it keeps its name and its disk, and its
// peers are not told that the former address is gone.
func TestReturnAtAnotherAddress(t *testing.T) {
	skip.IfShort(t)
	onlyLong(t)
	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			s := newScene(t, cluster.StartNamed(t, cluster.ProcessOptions{}))
			s.awaitWrite(100)
			moved := s.leader().Server
			if role == "follower" {
				moved = s.others(moved)[0]
			}
			s.must(s.Move(moved))
			s.awaitWrite(100)
			began := time.Now()
			s.must(s.StartAll())
			ready := time.Since(began).Round(10 * time.Millisecond)
			s.must(s.Kill(s.others(moved, s.leader().Server)[0]))
			took := s.awaitWrite(100)
			t.Logf("the server was ready after %v, and took part in a write %v later", ready, took)
			require.Less(t, took, recoveryBound)
		})
	}
}

// A link with a wrong MTU loses packets of more than smallPacket bytes, and so values of largeValue bytes.
const (
	smallPacket = 1400
	largeValue  = 3000
)

// TestLeaderLosesLargePackets lets a leader's heartbeats through, and none of its entries.
func TestLeaderLosesLargePackets(t *testing.T) {
	skip.IfShort(t)
	s := newLossyScene(t)
	s.awaitWrite(largeValue)
	s.must(s.Drop(s.leader().Server, s.Replicas(), smallPacket))
	t.Logf("writes resumed %v after the leader began to lose large packets", s.awaitWrite(largeValue))

	t.Run("doctor", func(t *testing.T) {
		onlyLong(t)
		s := *s
		s.t = t
		for _, name := range s.Replicas() {
			s.must(s.Drop(name, s.Replicas(), smallPacket))
		}
		stop := s.keepWriting(largeValue, 100*time.Millisecond)
		t.Logf("doctor named the shard %v after all servers began to lose them", s.awaitOutput("doctor", "shard "+sceneTable+".0"))
		stop()
		s.must(s.PassAll())
		took := s.awaitWrite(largeValue)
		t.Logf("writes resumed %v after the heal", took)
		require.Less(t, took, recoveryBound)
	})
}
