package system

// This file exchanges tables in whole clusters, beneath connected clients of every protocol.

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/embedded"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
)

type scene struct {
	*cluster.Cluster
	t     *testing.T
	world *cluster.World
	admin *admin.Admin
}

func run(t *testing.T, test func(*testing.T, scene)) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		c := w.Start(cluster.Options{Log: io.Discard})
		test(t, scene{c, t, w, admin.New(c.Connect())})
	})
}

// shell runs a command that must succeed, and returns all that it has printed.
func (s scene) shell(command string) string {
	s.t.Helper()
	out, errs, status := s.Shell(s.t.Context(), strings.Fields(command)...)
	require.Zero(s.t, status, "%s: %s%s", command, out, errs)
	return out + errs
}

func (s scene) counters(model string) map[string]counter {
	all := map[string]counter{}
	switch model {
	case "bins":
		all["Aerospike"] = s.aerospikeCounter()
	case "ordered":
		for _, server := range s.Replicas() {
			all["Oxia at "+server] = s.oxiaCounter(server)
		}
	default:
		s.shell("envs set redis.database 5 --table users")
		all["Go"], all["Pegasus"] = s.goCounter("go"), s.pegasusCounter("pegasus")
		for _, server := range s.Replicas() {
			all["Redis at "+server], all["HTTP at "+server] = s.redisCounter(server), s.httpCounter(server)
			all["Thrift at "+server] = s.thriftCounter(server)
		}
	}
	return all
}

func expect(t *testing.T, counters map[string]counter, values ...int64) {
	t.Helper()
	for _, want := range values {
		for name, next := range counters {
			require.Equal(t, want, next(), name)
		}
	}
}

// With one replica, one server has the old table, one the new, and one hears of neither.
func TestConnectedClientsFollowTheName(t *testing.T) {
	for _, model := range []string{"records", "bins", "ordered"} {
		for _, shape := range []string{"", "-r 1 -e storage.shards=1"} {
			t.Run(model+" "+shape, func(t *testing.T) {
				run(t, func(t *testing.T, s scene) {
					s.shell("table create users --model " + model + " " + shape)
					s.shell("table create other --model " + model + " " + shape)
					counters := s.counters(model)
					expect(t, counters, 1, 2)
					s.shell("table swap users other --dry-run")
					expect(t, counters, 3)
					require.NotContains(t, s.shell("table swap users other"), "cannot determine")
					expect(t, counters, 1)
					s.shell("table swap other users")
					expect(t, counters, 4)
					s.shell("table swap users other")
					s.shell("table drop other")
					expect(t, counters, 2)
				})
			})
		}
	}
}

// The Go client addresses a swapped table by a new id, and the server keeps the sessions under the table's own.
func TestSessionsLiveAndExpireInASwappedTable(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users --model ordered")
		s.shell("table create other --model ordered")
		time.Sleep(5 * time.Second)
		s.shell("table swap users other")
		table := s.Connect().Table("users").Ordered()
		for _, restart := range []bool{false, true} {
			session, err := table.Session("owner", 3*time.Second)
			require.NoError(t, err)
			t.Cleanup(session.Abandon)
			_, err = table.Put(t.Context(), "lock", nil, client.OwnedBy(session))
			require.NoError(t, err)
			time.Sleep(10 * time.Second)
			_, err = table.Get(t.Context(), "lock")
			require.NoError(t, err)
			session.Abandon()
			for i := 0; restart && i < len(s.Replicas()); i++ {
				s.Stop(s.Replicas()[i])
				s.Restart(s.Replicas()[i])
			}
			time.Sleep(20 * time.Second)
			_, err = table.Get(t.Context(), "lock")
			require.ErrorIs(t, err, client.ErrNotFound)
		}
	})
}

func TestServerThatIsCutOffFromTheMetaServers(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -e storage.shards=4")
		s.shell("table create other -e storage.shards=4")
		counters := s.counters("records")
		expect(t, counters, 1, 2)
		cut := s.Replicas()[0]
		for _, meta := range s.MetaNames() {
			s.world.Net.Partition([]*memnet.Host{s.Host(cut)}, []*memnet.Host{s.Host(meta)})
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		swap, err := s.admin.SwapTables(ctx, "users", "other")
		require.ErrorIs(t, err, admin.ErrUnfinished)
		require.Equal(t, []string{s.Addr(cut)}, swap.Unconfirmed)

		time.Sleep(5 * time.Second)
		expect(t, counters, 1) // it has heard of the swap from the others
		s.world.Net.Heal()
		s.shell("table swap users other --token " + swap.Token)
		expect(t, counters, 2)
	})
}

func TestDeadServerDoesNotStopASwap(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -e storage.shards=4")
		s.shell("table create other")
		counters := map[string]counter{"Go": s.goCounter("go")}
		expect(t, counters, 1, 2)
		s.PowerOff(s.Replicas()[0])
		s.shell("table swap users other")
		expect(t, counters, 1)
	})
}

func TestFeedEndsAndEmbeddedReaderStartsAgain(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -e changes.keep=3600")
		s.shell("table create other")
		s.shell("set old s v --table users")
		s.shell("set new s v --table other")
		reader, err := embedded.Open(t.Context(), s.Metas(), "users", t.TempDir(), embedded.Options{Client: s.ClientOptions()})
		require.NoError(t, err)
		defer func() { require.NoError(t, reader.Close()) }()
		feed, err := s.Connect().Table("users").Changes(t.Context(), client.ChangesOptions{})
		require.NoError(t, err)
		defer func() { require.NoError(t, feed.Close()) }()
		time.Sleep(time.Second) // both wait at the servers

		s.shell("envs set changes.keep 60 --table other")
		require.Contains(t, s.shell("table swap users other"), "its cursors become invalid")
		s.shell("set late s v --table other")
		for change, err := range feed.All() {
			require.ErrorIs(t, err, client.ErrChangesLost, "%s", change.HashKey)
		}
		s.Eventually("the new copy", func() error {
			_, hasOld := reader.Get([]byte("old"), []byte("s"))
			if _, hasNew := reader.Get([]byte("new"), []byte("s")); hasOld || !hasNew {
				return fmt.Errorf("old record: %v, new record: %v", hasOld, hasNew)
			}
			return nil
		})
	})
}

func TestArchiveRestoresBothSidesOfASwap(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users -e changes.keep=3600,changes.archive=file:saved")
		s.shell("table create other")
		write := func(value string) (moment string) {
			s.shell("backup create file:saved users --wait")
			s.shell("set --table users h s " + value)
			time.Sleep(20 * time.Second)
			return time.Now().Add(-15 * time.Second).UTC().Format(time.RFC3339)
		}
		moments := map[string]string{"before": write("before")}
		require.Contains(t, s.shell("table swap users other"), "requires a backup of its new records")
		moments["after"] = write("after")
		for value, moment := range moments {
			s.shell("backup restore file:saved users --wait --as " + value + " --until " + moment)
			require.Contains(t, s.shell("get h s --table "+value), value)
		}
	})
}

func TestDuplicationsAreRefusedOrNamed(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users")
		s.shell("table create other")
		s.shell("table create copy")
		to := setting.DuplicationsText([]setting.Duplication{{ID: 1, Metas: s.Metas(), Table: "copy"}})
		require.NoError(t, s.admin.SetEnvs(t.Context(), "users", map[string]string{setting.DuplicateTo: to}))
		_, err := s.admin.SwapTables(t.Context(), "other", "users")
		require.ErrorIs(t, err, admin.ErrState)
		time.Sleep(20 * time.Second)
		require.Contains(t, s.shell("table swap other copy --dry-run"), "copy has received a duplication")
		require.Contains(t, s.shell("table rename users people"), "the duplications stay with this table")
	})
}

func TestRollbackKeepsTheDatabaseNumberAndOtherStepsWarn(t *testing.T) {
	run(t, func(t *testing.T, s scene) {
		s.shell("table create users")
		counters := s.counters("records")
		expect(t, counters, 1)
		s.shell("backup create file:saved users --wait")
		expect(t, counters, 2, 3)
		require.Contains(t, s.shell("backup restore file:saved users --as then --wait"),
			"then is not assigned Redis database 5")
		require.Contains(t, s.shell("table swap users then"), "Redis database 5 stays with the name users")
		expect(t, counters, 2)
		require.Contains(t, s.shell("cluster events"), "swapped with then")

		warns := func(command, warning string) {
			require.Contains(t, s.shell(command+" --dry-run"), warning)
			require.Contains(t, s.shell(command), warning)
		}
		warns("table rename users broken", "Redis database 5 stays with this table")
		warns("table drop broken", "Redis database 5 is dropped with this table")
		s.shell("envs set redis.database 5 --table then")
		warns("table recall broken", "without Redis database 5")
	})
}
