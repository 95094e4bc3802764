package released

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
)

var former = flag.String("released.former", "", "the build of commit 849759f; see make test-full PART=migration")

// TestMigration takes the steps of docs/operating/upgrading.md from a real cluster of commit 849759f.
func TestMigration(t *testing.T) {
	if *former == "" {
		t.Skip("needs a build of commit 849759f; make test-full PART=migration makes one")
	}
	for name, ending := range map[string]syscall.Signal{"stopped": syscall.SIGTERM, "killed": syscall.SIGKILL} {
		t.Run(name, func(t *testing.T) {
			old := newSite(t, t.TempDir(), *former)
			old.env = []string{"ARION_REPLICA_DISK_LOW_WATER=1MB", "ARION_PROFILES=" + old.path("profiles.json")}
			present := &site{t: t, dir: old.dir, program: cluster.Binary(t), env: old.env}
			onebox := launch.OneboxArgs("old", metaPort)
			end := old.start(onebox...)
			want := old.writeFormerTables()
			end(ending)

			present.requireRefusal("old")

			old.start(onebox...)
			first := ports.Reserve(t, 4)
			target := fmt.Sprint("127.0.0.1:", first)
			present.start(launch.OneboxArgs("new", first)...)
			steps := documentedSteps(t, metaAddr, target)
			for _, step := range steps {
				out := present.run(step...)
				t.Logf("arion %s\n%s", strings.Join(step, " "), out)
			}
			require.Contains(t, present.run("--meta", target, "copy_cluster", metaAddr, "-o", "json"), `"dropped_tables":["gone"]`)
			old.shell("recall gone")
			require.NoError(t, admin.New(old.connect()).WaitReady(t.Context(), "gone"))
			present.run(steps[len(steps)-1]...)

			c := cluster.Connect(t, []string{target})
			for table, records := range want {
				require.NotEmpty(t, records)
				require.Equal(t, records, present.records(c, table), table)
			}
			require.Subset(t, present.tables(c), []string{
				`users available partitions 16 replicas 3 map["business.info":"shop" "default_ttl":"1000"]`,
				`gone available partitions 2 replicas 1 map[]`,
				`temp available partitions 8 replicas 3 map[]`,
			})
		})
	}
}

// writeFormerTables returns the records that it has written, by table.
func (s *site) writeFormerTables() map[string][]string {
	s.shell("create users -p 16; create gone -p 2 -r 1")
	c, want := s.connect(), map[string][]string{}
	for table, count := range map[string]int{"users": 5000, "gone": 10, "temp": 10} {
		rows := []client.Row{{SortKey: []byte("no hash key")}}
		for i := range count {
			row := client.Row{HashKey: fmt.Append(nil, "user\xff", i/4), SortKey: make([]byte, i%4), Value: fmt.Append(nil, i)}
			if i%3 == 0 {
				row.Expires = time.Now().Add(time.Duration(i+1) * time.Hour)
			}
			rows = append(rows, row)
		}
		_, err := c.Table(table).SetRows(s.t.Context(), rows)
		require.NoError(s.t, err)
		want[table] = s.records(c, table)
		require.Len(s.t, want[table], len(rows))
	}
	s.shell("use users; envs set default_ttl 1000 business.info shop; drop gone")
	return want
}

// requireRefusal gives the directory of a onebox to each command that opens one.
func (s *site) requireRefusal(dir string) {
	before := s.fingerprint(dir)
	s.writeSettings(dir)
	for _, line := range []string{
		"onebox --dir " + dir, "meta --config meta.toml", "meta recover --config meta.toml", "replica --config replica.toml",
		"offline verify " + dir + "/replica1", "offline records " + dir + "/replica2 --shard 1.0",
		"offline log " + dir + "/meta1",
	} {
		_, err := s.try(strings.Fields(line)...)
		require.ErrorContains(s.t, err, `"From 849759f" in docs/operating/upgrading.md`, line)
	}
	require.Equal(s.t, before, s.fingerprint(dir))
}

// writeSettings writes meta.toml and replica.toml for the first servers of the onebox in dir.
func (s *site) writeSettings(dir string) {
	require.NoError(s.t, os.WriteFile(s.path("meta.toml"), fmt.Appendf(nil, "node.dir = %q\nrpc.listen = %q\nmeta.servers = [%[2]q]\n", dir+"/meta1", metaAddr), 0o600))
	require.NoError(s.t, os.WriteFile(s.path("replica.toml"), fmt.Appendf(nil, "node.dir = %q\n", dir+"/replica1"), 0o600))
}

// fingerprint has the time and the content of everything below a directory.
func (s *site) fingerprint(dir string) map[string]string {
	all := map[string]string{}
	require.NoError(s.t, filepath.Walk(s.path(dir), func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			all[path] = info.ModTime().String()
		}
		if err == nil && info.Mode().IsRegular() {
			all[path] += fmt.Sprintf(" %x", sha256.Sum256([]byte(readFile(s.t, path))))
		}
		return err
	}))
	return all
}

// documentedSteps returns the arguments of the page's commands that copy.
func documentedSteps(t *testing.T, source, target string) (steps [][]string) {
	page := readFile(t, checkout, "docs/operating/upgrading.md")
	page = strings.NewReplacer("$OLD", source, "$NEW", target).Replace(page)
	for _, line := range regexp.MustCompile(`(?m)^ +arion (.*copy_cluster.*)`).FindAllStringSubmatch(page, -1) {
		steps = append(steps, strings.Fields(line[1]))
	}
	require.Len(t, steps, 2)
	return steps
}
