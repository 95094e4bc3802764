package released

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// fixtureBelowMinimum was written at the level below release.Minimum, at which the last release still runs.
const fixtureBelowMinimum = "testdata/5ae2acb3/stopped.tar.gz"

func TestEveryFixtureOpensWithANodeMissing(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	for _, archive := range fixtures(t) {
		t.Run(fixtureName(archive), func(t *testing.T) {
			inOwnNetwork(t, func() {
				s, want := unpackFixture(t, archive)
				s.env = append(s.env, "ARION_META_SUSPECT_AFTER=2s")
				s.startServers("--convert", "--replicas", "2")
				require.Equal(t, max(want.Level, release.Minimum), s.level())
				c := s.connect()
				require.Equal(t, want.AtEnd["users"], s.records(c, "users"))
				require.Equal(t, want.AtEnd["shop"], s.binRecords(c, "shop"))
				require.Equal(t, want.AtEnd["jobs"], s.orderedRecords(c, "jobs"))
				require.NoError(t, c.Table("users").Set(t.Context(), []byte("new"), nil, []byte("user")))
				s.script("add", "--convert") // the missing node returns
			})
		})
	}
}

// raisedFixture has the command catalog.RaiseReleaseWithout in its meta server's log. It is oldestFixture after
// `scripts/cluster.sh start --convert --metas 1 --replicas 2` has raised its level, and the servers have been killed.
const raisedFixture = "testdata/raised-without-a-node.tar.gz"

func TestClusterThatWasRaisedWithoutANodeOpens(t *testing.T) {
	skip.IfShort(t)
	inOwnNetwork(t, func() {
		s, want := unpackFixture(t, raisedFixture)
		s.startServers("--convert")
		require.Equal(t, release.Minimum, s.level())
		got := s.contents(s.connect())
		for part, lines := range want.AtEnd {
			require.Equal(t, lines, got[part], part)
		}
	})
}

// startBelowMinimum starts a cluster of the last release whose previous upgrade was never finalized.
func startBelowMinimum(t *testing.T) (*site, expected) {
	s, want := unpackFixture(t, fixtureBelowMinimum)
	s.program = *lastRelease
	s.startServers()
	require.Equal(t, release.Minimum-1, s.level())
	return s, want
}

func TestRollingUpgradeFromBelowTheMinimumLevel(t *testing.T) {
	needLastRelease(t)
	addresses := []string{replicaAddr, fmt.Sprint("127.0.0.1:", replicaPort+1), fmt.Sprint("127.0.0.1:", replicaPort+2)}
	s, want := startBelowMinimum(t)
	s.shell("create counters -p 8 -e storage.shards=4")
	c := s.connect()
	load := startCounting(t, c.Table("counters"), addresses)

	s.program = cluster.Binary(t)
	for _, name := range []string{"meta1", "replica1", "replica2", "replica3"} {
		s.script("restart", name) // without a drain, which the tables with one replica would block
		load.awaitProgress("after the restart of " + name)
	}
	require.Equal(t, release.Minimum, s.level(), "only the operator goes beyond the minimum")
	s.shell("cluster finalize")
	require.Equal(t, release.Latest, s.level())
	load.awaitProgress("after cluster finalize")
	load.stop()
	require.Equal(t, want.AtEnd["users"], s.records(c, "users"))
}

func TestRollingUpgradeKeepsDuplicatingWithTheLastRelease(t *testing.T) {
	needLastRelease(t)
	old, _ := startBelowMinimum(t)
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Metas: 1, Replicas: 1})
	sender := &site{t: t, dir: p.Dir, program: cluster.Binary(t)}
	shell := func(script string) {
		sender.run("shell", "--meta", strings.Join(p.Metas(), ","), "--yes", "--timeout", "1m", "-e", script)
	}
	arrives := func(at *client.Table, hashKey string) {
		old.eventually(hashKey+" to arrive", func() error {
			_, err := at.Get(t.Context(), []byte(hashKey), []byte("k"))
			return err
		})
	}
	sent, received := old.connect().Table("sent"), cluster.Connect(t, p.Metas()).Table("received")
	shell("create sent -p 2 -r 1; use sent; set copied k v; dup add sent --to " + metaAddr)
	arrives(sent, "copied")
	shell("use sent; set followed k v 3600; update computed k --create --set 'at = now(), $expires = now() + 1h'")
	arrives(sent, "followed")
	arrives(sent, "computed")

	old.shell("create received -p 2 -r 1; use received; set copied k v; dup add received --to " + p.Metas()[0])
	arrives(received, "copied")
	old.shell("use received; set followed k v 3600")
	arrives(received, "followed")
	require.Equal(t, release.Minimum-1, old.level())
}

func TestRollingUpgradeOfClientsBeforeTheirServers(t *testing.T) {
	needLastRelease(t)
	s, _ := startBelowMinimum(t)
	s.shell("create events -p 2")
	ctx, events := t.Context(), s.connect().Table("events")
	for _, at := range []string{"2031-03-02T11:00:00+02:00", "2031-03-02T06:30:00-05:00"} {
		require.NoError(t, events.Set(ctx, []byte("h"), []byte(at), fmt.Appendf(nil, `{"at":%q}`, at)))
	}
	late := client.Query{Scan: true, Where: `at >= "2031-03-02T10:00:00Z"`}
	page, err := events.Query(ctx, late)
	require.NoError(t, err)
	require.Len(t, page.Records, 1)
	require.Equal(t, "2031-03-02T06:30:00-05:00", string(page.Records[0].SortKey))

	result, err := events.DeleteWhere(ctx, late, client.BulkOptions{})
	require.ErrorContains(t, err, "cluster finalize")
	require.Zero(t, result.Changed)
	result, err = events.DeleteWhere(ctx, client.Query{Scan: true, Where: "exists(at)"}, client.BulkOptions{})
	require.NoError(t, err, "a rejected batch is repeated as single writes")
	require.EqualValues(t, 2, result.Changed)
}
