package console

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/gatetest"
)

func TestCommandsAboutShards(t *testing.T) {
	s := New(Options{Host: gatetest.Start(t, gatetest.Options{Shards: 2}).Host})
	for args, want := range map[string]string{"": `^\[{"shard":"1.0"[^{]*{"shard":"1.1"[^{]*$`, "1.1": `^\[{"shard":"1.1"[^{]*$`} {
		text, err := s.checksum(strings.Fields(args))
		require.NoError(t, err)
		require.Regexp(t, want, text)
	}
	for arg, problem := range map[string]string{"1": "is not a shard", "1.-1": "is not a shard",
		"4294967297.0": "is not a shard", "1.0.0": "is not a shard", "1.2": "no open replica"} {
		_, err := s.compare([]string{arg})
		require.ErrorContains(t, err, problem)
	}
	for _, unconfirmed := range []string{"all", "1.0", "yes", "all no", "all yes please"} { // it deletes records
		_, err := s.setClocksBack(strings.Fields(unconfirmed))
		require.ErrorContains(t, err, "`all yes`")
	}
}

func TestChecksumOfAnUnreadableReplicaIsAnError(t *testing.T) {
	faults := new(faulty.Plan)
	n := gatetest.Start(t, gatetest.Options{Shards: 2, Faults: faults})
	s := New(Options{Host: n.Host})
	write(t, n, 1, &kv.Put{Key: key.AppendStored(nil, []byte("abc"), nil)})
	good := sums(t, s)
	require.NotEqual(t, good[0].Sum, good[1].Sum)
	defer faults.Add(faulty.Fault{Op: faulty.Next, Err: errors.New("input/output error")})()
	bad := sums(t, s)
	require.Len(t, bad, 2, "the first failure does not hide the other shards")
	require.Contains(t, bad[1].Error, "input/output error")
	require.Empty(t, bad[1].Sum, "it would be compared with those of the other replicas")
}

func TestFollowersBeginNoComparison(t *testing.T) {
	for follows, led := range map[bool]int{false: 2, true: 0} {
		s := New(Options{Host: gatetest.Start(t, gatetest.Options{Shards: 2, Follows: follows}).Host})
		text, err := s.compare(nil)
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(led, " shards are being compared"), text)
	}
}

func TestServerStat(t *testing.T) {
	s := New(Options{Host: gatetest.Start(t, gatetest.Options{Shards: 2, Follows: true}).Host})
	text, err := s.stat(nil)
	require.NoError(t, err)
	require.Regexp(t, `^replicas: 2, leaders: 0, disk: \d+ of \d+ MB free$`, text)
}
