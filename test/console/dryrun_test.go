package console_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/console"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/cluster"
)

// Each line is refused, and then the line after it is accepted. They run in this order on one cluster. NODE and OTHER
// are replica servers, SPARE is one that has stopped, and META is a meta server that has stopped. FOLLOWER is a
// node that follows in the shard orders.0 at that moment.
var refusedAndAccepted = [][2]string{
	{"table create users -r 5", "table create users -p 4 -r 2"},
	{"table create users -p 8", "table create orders -r 3 -e changes.keep=600"},
	{"table create orders -e changes.keep=5", "table create staging -r 3"},
	{"table replicas users 4", "table replicas users 3"},
	{"table double staging 4", "table double staging"},
	{"table idempotent users true", "table idempotent users false"},
	{"table swap users missing", "table swap users staging"},
	{"table rename users orders", "table rename users people"},
	{"table rename missing other", ""},
	{"table idempotent missing false", ""},
	{"table recall 99", ""},
	{"table drop missing", "table drop people"},
	{"table recall people orders", "table recall people"},
	{"envs set storage.model bins --table orders", "envs set business.info blue --table orders"},
	{"envs del business.info --table missing", "envs del business.info --table orders"},
	{"envs clear missing --all", "envs clear people --all"},
	{"compact start people --target_level 3 --keep_permanent=false", "compact start people"},
	{"index create missing by_a a", "index create orders by_a a"},
	{"index create orders by_a b", "index create orders by_a a"},
	{"index drop orders by_b", "index drop orders by_a"},
	{"group create g --table missing", "group create g --table orders"},
	{"group create .g --table orders", ""},
	{"group create g --owner ada --table orders", ""},
	{"group create g --table people", ""}, // its change feed is off
	{"group owner h --none --table orders", "group owner g --none --table orders"},
	{"group reset h --to copy --table orders", "group reset g --to copy --table orders"},
	{"group delete h --table orders", "group delete g --table orders"},
	{"node add_disk NODE DIRECTORY/missing", "node add_disk NODE extra:DIRECTORY"},
	{"node move_to_disk NODE orders.0 missing", "node move_to_disk NODE orders.0 extra"},
	{"node remove_disk OTHER data", "node remove_disk NODE extra"},
	{"node drain 0123456789abcdef", "node drain OTHER --leaders"},
	{"node resume 0123456789abcdef", "node resume OTHER"},
	{"node replace NODE", ""}, // see TestReplaceALostDiskAsSuggested
	{"node forget NODE", "node forget SPARE"},
	{"shard lead orders.9 NODE", "shard lead orders.0 FOLLOWER"},
	{"balance -g orders.0 -p copy_sec -f SPARE -t NODE", ""},
	{"shard add orders.0 NODE", ""},
	{"shard remove orders.0 SPARE", ""},
	{"shard recover missing", ""},
	{"cluster level fast", "cluster level freezed"},
	{"shard remove orders.0 OTHER", "cluster level steady"},
	{"shard split orders.0 nonsense", "shard split orders.0"},
	{"job cancel backup:missing", "job cancel drain:OTHER"},
	{"cluster settings copies many", "cluster settings copies 3"},
	{"", "cluster finalize"},
	{"cluster remove_meta NODE", "cluster remove_meta META"},
	{"cluster add_meta nonsense", "cluster add_meta META"},
}

// The dry runs of these commands count records with the command's own walk, and the shell's tests compare the counts.
var countingDryRuns = []string{"del", "multi_del_range", "update", "delete"}

// catalog describes everything that the commands above change.
func (s *stage) catalog() string {
	var text strings.Builder
	a := admin.New(s.client)
	tables, err := a.ListTables(s.Context(), admin.StatusUnknown)
	require.NoError(s, err)
	for _, t := range tables {
		fmt.Fprintln(&text, t.Name, t.Partitions, t.Replicas, t.Status == admin.StatusDropped, t.Envs["business.info"],
			len(t.Envs["records.indexes"]))
	}
	events, err := a.MetaCommand(s.Context(), "event.list")
	require.NoError(s, err)
	return fmt.Sprint(&text, strings.Count(events, "@127.0.0.1"), " changes by users")
}

// settled fails while the catalog or the replicas are still changing on their own.
func (s *stage) settled() error {
	a := admin.New(s.client)
	tables, tablesErr := a.ListTables(s.Context(), admin.StatusUnknown)
	jobs, jobsErr := a.Jobs(s.Context())
	repairs, repairsErr := a.Repairs(s.Context())
	tables = slices.DeleteFunc(tables, func(t admin.Table) bool {
		return t.Status == admin.StatusAvailable || t.Status == admin.StatusDropped
	})
	jobs = slices.DeleteFunc(jobs, func(j admin.Job) bool { return j.Kind != admin.JobSplit && j.Kind != admin.JobIndex })
	if len(tables)+len(jobs)+len(repairs) > 0 {
		return fmt.Errorf("in progress: %v %v %v", tables, jobs, repairs)
	}
	return errors.Join(tablesErr, jobsErr, repairsErr)
}

// refusedAlike requires that a command fails, and that its dry run has the same exit status. An election or a lagging
// replica can give the two different states to judge, so only a lasting difference counts.
func (s *stage) refusedAlike(line string, run func(string) (int, string)) {
	s.Helper()
	s.cluster.Eventually(line, func() error {
		dryExit, dryOutput := run(line + " --dry-run")
		exit, output := run(line)
		require.NotZero(s, exit, "%s: %s", line, output)
		if exit != dryExit {
			return fmt.Errorf("exit status %d: %sbut in the dry run %d: %s", exit, output, dryExit, dryOutput)
		}
		return nil
	})
}

// checkedDryRun waits until the servers accept the dry run of a command, and returns its output.
func (s *stage) checkedDryRun(line string, run func(string) (int, string)) (output string) {
	s.Helper()
	s.cluster.Eventually(line, func() error {
		var exit int
		exit, output = run(line + " --dry-run")
		if exit != 0 || strings.Contains(output, "whether the servers would accept it") {
			return fmt.Errorf("the dry run prints %s", output)
		}
		return nil
	})
	return output
}

func TestDryRunsAgreeWithTheirCommands(t *testing.T) {
	t.Parallel()
	s := serve(t, cluster.Options{Metas: 3, Replicas: 4}, "")
	c := s.cluster
	spare, meta := c.Replicas()[3], c.MetaNames()[2]
	s.terminal("node drain " + c.Addr(spare))
	c.Stop(spare)
	c.Stop(meta)
	c.Eventually("only the spare node is dead", func() error {
		servers, err := admin.New(s.client).Servers(t.Context())
		if slices.ContainsFunc(servers, func(n admin.Server) bool { return n.Alive == (n.Addr == c.Addr(spare)) }) {
			return fmt.Errorf("the nodes are %v", servers)
		}
		return err
	})
	names := strings.NewReplacer("NODE", c.Addr(c.Replicas()[0]), "OTHER", c.Addr(c.Replicas()[1]),
		"SPARE", c.Addr(spare), "META", c.Addr(meta), "DIRECTORY", t.TempDir())
	run := func(line string) (int, string) {
		if strings.Contains(line, "FOLLOWER") {
			shard, err := admin.New(s.client).Shard(t.Context(), "orders.0")
			if err != nil || len(shard.Followers) == 0 {
				return 1, fmt.Sprint("there is no follower: ", err)
			}
			line = strings.ReplaceAll(line, "FOLLOWER", shard.Followers[0])
		}
		return s.tryInTerminal(line)
	}
	tested := map[string]bool{}
	for _, pair := range refusedAndAccepted {
		refused, accepted := names.Replace(pair[0]), names.Replace(pair[1])
		tested[command.Name(strings.Fields(refused+" "+accepted))] = true
		c.Eventually("the previous command has taken effect", s.settled)
		if refused != "" {
			s.refusedAlike(refused, s.tryInTerminal)
		}
		if accepted == "" {
			continue
		}
		before := s.catalog()
		s.checkedDryRun(accepted, run)
		assert.Equal(t, before, s.catalog(), "the dry run of %s has changed the cluster", accepted)
		s.eventuallySucceeds(accepted, run)
	}

	s.terminal("create twice -p 2 -r 1 -e default_ttl=60")
	output := s.checkedDryRun("create twice -p 2 -r 1 -e default_ttl=60", s.tryInTerminal)
	assert.Contains(t, output, "unchanged")
	assert.NotContains(t, output, "succeed")

	for _, name := range countingDryRuns {
		tested[name] = true
	}
	for _, group := range cli.Groups() {
		for _, v := range group.Verbs {
			if v.Changes && console.StepsOf(v.Name())[0].Command {
				assert.True(t, tested[v.Name()], "add a case for %s", v.Name())
			}
		}
	}
}

func TestDryRunsOfGroupsFollowTheUsersRights(t *testing.T) {
	s := secure(t, serve)
	s.tableWith("shop", admin.CreateOptions{Envs: map[string]string{"changes.keep": "600"}})
	s.addUser("ada", "reader", "shop")
	s.addUser("bob", "owner", "shop")
	as := func(user string) func(string) (int, string) {
		return func(line string) (int, string) {
			return s.tryAs(command.Proof{Cert: filepath.Join(s.certs, cert.AuthorityFile), User: user, Password: "secret"},
				line+" --table shop")
		}
	}
	for _, c := range []struct{ user, refused, accepted string }{
		{"bob", "group delete shared", "group create shared"},
		{"ada", "group create own --owner bob", "group create own"},
		{"ada", "group reset shared --to now", "group reset own --to now"},
		{"ada", "group owner own --none", "group create shared"},
		{"bob", "group create own --owner bob", "group owner shared bob"},
		{"ada", "group create shared", "group create own --owner ada"},
		{"ada", "group delete shared", "group delete own"},
	} {
		s.refusedAlike(c.refused, as(c.user))
		s.checkedDryRun(c.accepted, as(c.user))
		s.eventuallySucceeds(c.accepted, as(c.user))
	}
}

func TestPreviewOfADrainPredictsThatItSticks(t *testing.T) {
	s := serve(t, oneMeta, "")
	nodes := s.cluster.Replicas()
	first, second := "node drain "+s.cluster.Addr(nodes[0]), "node drain "+s.cluster.Addr(nodes[1])
	s.terminal("table create pairs -r 2 -p 4 --shards 2")
	require.NotContains(t, s.checkedDryRun(first, s.tryInTerminal), "stuck")
	s.terminal(first + " --wait")
	require.Contains(t, s.checkedDryRun(second, s.tryInTerminal),
		`the drain will be stuck, because table "pairs" has 2 replicas, and the cluster would have 1 active node`)
	require.NotContains(t, s.checkedDryRun(second+" --leaders", s.tryInTerminal), "stuck")
	s.terminal(second)
	s.cluster.Eventually("the drain is stuck", func() error {
		if _, output := s.tryInTerminal("node drain_status"); !strings.Contains(output, "is stuck") {
			return errors.New(output)
		}
		return nil
	})
}

// eventuallySucceeds repeats a command, which may have to wait for an election or for an earlier command.
func (s *stage) eventuallySucceeds(line string, run func(string) (int, string)) {
	s.Helper()
	s.cluster.Eventually(line, func() error {
		if exit, output := run(line); exit != 0 {
			return fmt.Errorf("exit status %d: %s", exit, output)
		}
		return nil
	})
}
