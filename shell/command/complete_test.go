package command

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
)

func TestNamesOfTheCluster(t *testing.T) {
	complete := func(s *testShell, line string) string {
		words := strings.Split(line, " ")
		return strings.Join(s.Complete(words[:len(words)-1], words[len(words)-1]), " ")
	}
	scenario(t, "are completed", func(t *testing.T, s *testShell) {
		s.administers("grant ada reader", "role set auditor list")
		s.ok("ctx add prod 10.0.0.1:1")
		require.NoError(t, os.MkdirAll("dump/old", 0o700))
		s.write("dump/one.csv", "")
		for line, want := range map[string]string{
			"drop ": "other temp", "get --table t": "temp", "copy_data -a o": "other", "copy_data -c ": "prod", "cc ": "prod",
			"shard lead temp.0 ": node0 + " " + node1 + " " + node2,
			"grant a":            "ada", "grant ada au": "auditor", "can ada wr": "write",
			"import dump/o": "dump/old/ dump/one.csv", "import nowhere/": "", "check_and_set k -t int_e": "int_equal",
			"table create t --model ": "bins ordered records", "table create t --sh": "--shards", "envs set temp default_": "default_ttl",
			"scan k --from ": "", "group reset g --to ": "copy now oldest",
		} {
			assert.Equal(t, want, complete(s, line), line)
		}
	})
	scenario(t, "are not asked for at every key", func(t *testing.T, s *testShell) {
		complete(s, "drop ")
		s.kv.DropTable("other")
		require.Equal(t, "other temp", complete(s, "drop "))
		time.Sleep(namesLife + 1)
		require.Equal(t, "temp", complete(s, "drop "))
	})
	scenario(t, "stay while the meta servers hang", func(t *testing.T, s *testShell) {
		complete(s, "drop ")
		s.kv.Meta(0).Pause()
		time.Sleep(namesLife + 1)
		begin := time.Now()
		require.Equal(t, "other temp", complete(s, "drop "))
		require.LessOrEqual(t, time.Since(begin), 50*time.Millisecond, "the promise of docs/reference/shell.md")
		time.Sleep(namesTimeout)
		require.True(t, s.Known().Stale)
		require.Equal(t, "other temp", complete(s, "drop "))
	})
	scenario(t, "that come late are not taken for those of the next cluster", func(t *testing.T, s *testShell) {
		s.kv.Meta(0).Pause()
		s.Known()
		s.ok("cc " + fakekv.Start(t, fakekv.Options{Listen: s.net.Listen}).Metas()[0])
		s.kv.Meta(0).Resume()
		synctest.Wait()
		require.Empty(t, complete(s, "drop "))
	})
}
