package aerospike

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/test/skip"
)

func TestWhoSeesANamespace(t *testing.T) {
	s, c := alone(t)
	c.fill(2)
	s.Set("default_ttl", "77")
	bob, eve, stranger := s.dial("bob"), s.dial("eve"), s.dial("")
	for command, shown := range map[string]string{
		"namespaces": "t", "replicas": "t:0,3,////", "rack-ids": "t:0", "namespace/t": "default-ttl=77;",
		"get-config:context=namespace;id=t": "replication-factor=3", "sets/t": "set=s:", "sets/t/s": "objects=2:",
	} {
		require.Contains(t, bob.counted(command), shown)
		require.NotContains(t, eve.ask(command), shown)
		require.Regexp(t, "^ERROR:80:", stranger.ask(command))
	}
	require.Equal(t, build, stranger.ask("build"))
}

func TestGenerationsMoveWithWhatTheyCover(t *testing.T) {
	leader, follower := pair(t)
	c := leader.dial("eve")
	moves := func(change func()) []bool {
		partitions, peers := c.ask("partition-generation"), c.ask("peers-generation")
		change()
		return []bool{partitions != c.ask("partition-generation"), peers != c.ask("peers-generation")}
	}
	require.Equal(t, c.ask("cluster-stable:ignore-migrations=true"), follower.dial("eve").ask("cluster-stable:ignore-migrations=true"))
	require.Contains(t, c.ask("peers-clear-std"), fmt.Sprintf(",3000,[[%X,,[%s]]]", follower.self.NodeID, follower.self.Address))
	require.Equal(t, []bool{false, true}, moves(func() { leader.setPeers() }))
	require.Equal(t, []bool{false, false}, moves(func() { leader.dial("root").fill(1) }))
	require.Equal(t, []bool{true, false}, moves(func() {
		require.NoError(t, leader.changeRules(acl.Change{Do: acl.DoGrant, User: "eve", Role: "reader", Tables: "t"}))
	}))
	require.Equal(t, []bool{true, false}, moves(leader.Drain))
}

func TestDeadPeerIsLeftOutBeforeGossipKnows(t *testing.T) {
	s, c := alone(t)
	var dead atomic.Bool
	address, _ := impostor(t, func(int32, []byte) []byte {
		if dead.Load() {
			return nil
		}
		return asked("node\t1")
	})
	s.setPeers(Peer{99, address})
	for _, want := range []string{address, "", address, ""} {
		dead.Store(want == "")
		s.Await("peers "+want, func() bool { return c.ask("services") == want })
	}
}

func TestEachQuestionGetsOneLine(t *testing.T) {
	skip.IfShort(t)
	s, c := alone(t)
	c.expect(aerospike.OK, add("a\nb", 1, 1))
	c.expect(aerospike.OK, inSet("a\nb").adding(1).asJob(1))
	s.awaitJob(1)
	for _, name := range append(Questions(), "none") {
		for _, rest := range []string{"", "/", ":=;;=", "/x/y/z", ":namespace=x;id=-1;plan=[;before=x"} {
			c.ask(name + rest)
		}
	}
	require.Equal(t, "status\tok\nservice;\t10.0.0.1:3000\n", string(c.exchange(framed(aerospike.TypeInfo, []byte("status\n\nservice;")))))
	require.Contains(t, string(c.exchange(framed(aerospike.TypeInfo, nil))), "build\t"+build)
}

func TestManyQuestionsTakeBoundedMemory(t *testing.T) {
	s, c := alone(t)
	const free = 1 << 20
	s.budget.Add(testBudget - free)
	defer s.budget.Add(free - testBudget)
	got := c.exchange(asked(strings.Repeat("replicas\n", 900)))
	require.Less(t, len(got), free)
	require.Contains(t, string(got[len(got)-100:]), "replicas\tERROR:18:")
}

func TestFormsOfACommand(t *testing.T) {
	for _, text := range []string{"c/t", "c/t;", "c/t/s", "c:namespace=t", "c:ns=t;", "c:;x;ns=t;y=a:b/c", "c:ns=u;namespace=t"} {
		q := parseQuestion(text)
		require.Equal(t, []string{"c", "t"}, []string{q.name, q.namespace()}, text)
	}
	require.Equal(t, "a/b+==", parseQuestion("udf-put:content=a/b+==;").keys["content"])
}

func TestWhatClientsAskToTendACluster(t *testing.T) {
	s, c := alone(t)
	for _, kind := range []string{"clear-std", "clear-alt", "tls-std", "tls-alt"} {
		require.Equal(t, "10.0.0.1:3000", c.ask("service-"+kind))
		require.Regexp(t, `^-?\d+,3000,\[\]$`, c.ask("peers-"+kind))
	}
	require.Regexp(t, `^\d+$`, c.ask("partition-generation"), "-1 makes clients refuse the node")
	require.Subset(t, strings.Split(c.ask("features"), ";"), strings.Fields(
		"peers replicas pscans pquery batch-any query-show truncate-namespace udf geo float cdt-list cdt-map blob-bits batch-index cluster-stable"))
	for _, c := range []*client{c, s.dial("root")} {
		require.Equal(t, "ok", c.ask("user-agent-set:value=eA=="))
		require.Equal(t, "ERROR:4:already set", c.ask("user-agent-set:value=eA=="))
	}
}

func TestPeerListsOfALoneServerHaveNoNegativeGeneration(t *testing.T) {
	_, c := alone(t)
	for _, list := range []string{"peers", "alumni"} {
		for _, kind := range []string{"clear-std", "clear-alt", "tls-std", "tls-alt"} {
			require.Equal(t, "0,3000,[]", c.ask(list+"-"+kind), "%s-%s", list, kind)
		}
	}
	require.Equal(t, "1", c.ask("peers-generation"))
}

func TestInfoErrorIsOneItem(t *testing.T) {
	require.Equal(t, "ERROR:4:busy, try again", infoError(4, "busy; try again"))
}
