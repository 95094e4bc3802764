package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/profile"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

func TestPowerCutLosesNothing(t *testing.T) {
	skip.IfShort(t)
	for _, kind := range []string{"ext4", "xfs"} {
		t.Run(kind, func(t *testing.T) {
			onImage(t, kind, func(m *image) { require.NoError(t, lossInPowerCuts(m)) })
		})
		// The control shows that the cuts take what is not synced, and that the check notices.
		t.Run(kind+"-control", func(t *testing.T) {
			onImage(t, kind, func(m *image) {
				require.ErrorContains(t, lossInPowerCuts(m, "ARION_RAFT_SYNC_INTERVAL=10s"), `is "", want one of`)
			})
		})
	}
}

// lossInPowerCuts cuts the power of a whole cluster under load, again and again, and returns the first loss.
func lossInPowerCuts(m *image, env ...string) error {
	t := m.t
	p := cluster.StartProcesses(t, cluster.ProcessOptions{Dir: m.dir, Env: env})
	c := cluster.Connect(t, p.Metas())
	ledger := NewLedger(makeTable(t, c, "power", partitions), 16)
	m.sync() // the servers' settings
	for range *killsFlag {
		var pids []int
		for _, name := range slices.Concat(p.MetaNames(), p.Replicas()) {
			pids = append(pids, p.Pid(name))
		}
		loadUntil(t, ledger, 500, func() { m.cutPower(pids...) })
		require.NoError(t, p.StartAll())
		if err := ledger.Verify(t.Context()); err != nil {
			return err
		}
	}
	agreed(t, View{System: p, Admin: admin.New(c)})
	t.Log(ledger)
	return nil
}

func TestPowerCutKeepsTheFilesOfTools(t *testing.T) {
	skip.IfShort(t)
	onImage(t, "xfs", func(m *image) {
		p := cluster.StartProcesses(t, cluster.ProcessOptions{})
		table := makeTable(t, cluster.Connect(t, p.Metas()), "t", 2)
		t.Setenv(profile.FileEnv, filepath.Join(m.dir, "home", "profiles.json"))
		for _, line := range []string{
			"cert init --dir DIR/ca",
			"cert node n1 --dir DIR/ca",
			"cert node n1 --dir DIR/ca",
			"ctx add first META",
			"ctx add second META",
			"export DIR/t.jsonl --table t --meta META",
			"export DIR/t.jsonl --table t --meta META --overwrite",
			"debug bundle DIR/bundle.tar.gz --meta META",
		} {
			require.NoError(t, table.Set(t.Context(), []byte(line), nil, []byte("value")))
			words := strings.Fields(strings.NewReplacer("DIR", m.dir, "META", p.Metas()[0]).Replace(line))
			m.run(cluster.Binary(t), words...)
			before := m.checksums()
			m.cutPower()
			require.ElementsMatch(t, before, m.checksums(), line)
		}
	})
}

func (m *image) checksums() []string {
	return strings.Split(m.run("find", m.dir, "-type", "f", "-exec", "cksum", "{}", "+"), "\n")
}

// The operator needs nothing but doctor to find a bad sector, and nothing at all to be rid of it.
func TestBadSectorIsReportedAndHeals(t *testing.T) {
	skip.IfShort(t)
	onImage(t, "btrfs", func(m *image) {
		p := cluster.StartProcesses(t, cluster.ProcessOptions{Dir: m.dir, Env: []string{"ARION_META_REPLACE_AFTER=10s"}})
		c := cluster.Connect(t, p.Metas())
		v, ledger := View{System: p, Admin: admin.New(c)}, NewLedger(makeTable(t, c, "sectors", 2), 16)
		loadUntil(t, ledger, 3000, nil)
		for _, name := range p.Replicas() {
			require.NoError(t, p.Restart(name)) // which leaves the records in a table file, and in no cache
		}
		repaired := func() error { return v.Whole(t.Context(), 2, copies) }
		cluster.Eventually(t, patience, "all replicas to vote", repaired)
		leader := v.Leaders(t.Context())[0]
		tables, err := filepath.Glob(fmt.Sprintf("%s/%s/shards/*.%d.*/db-*/*.sst", p.Dir, leader.Server, leader.Shard))
		require.NoError(t, err)
		m.flipBit(tables[0])
		require.ErrorContains(t, ledger.Verify(t.Context()), "storage error")

		cluster.Eventually(t, patience, "doctor to name the file", func() error {
			said, err := exec.Command(cluster.Binary(t), "doctor", "--meta", p.Metas()[0]).CombinedOutput()
			if !strings.Contains(string(said), filepath.Base(tables[0])) {
				return fmt.Errorf("%s: %w", said, err)
			}
			t.Logf("%s", said)
			return nil
		})
		require.NoError(t, ledger.Verify(t.Context()))
		cluster.Eventually(t, patience, "the replica to be replaced", func() error {
			if _, err := os.Stat(tables[0]); err == nil {
				return fmt.Errorf("%s is still in use", tables[0])
			}
			return repaired()
		})
		agreed(t, v)
	})
}
