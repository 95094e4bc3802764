package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/skip"
)

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// TestCommandsOfPagesSucceed runs the blocks of each page as one script, which stops at the first failure.
func TestCommandsOfPagesSucceed(t *testing.T) {
	skip.IfShort(t)
	bin := t.TempDir()
	require.NoError(t, os.Symlink(cluster.Binary(t), filepath.Join(bin, "arion")))
	c := cluster.Start(t, cluster.Options{Replicas: 4})
	for _, page := range []struct{ name, before, prints string }{
		{"operating/backup.md", "arion table create temp\n", `"Ada"`},
		{"operating/restore.md", "", `"Ada"`},
		{"guides/import-export.md", "", `"u1" : "zip" => "01067"`},
		{"reference/import-export.md", "", "Leeds:007,,007,2.50"},
		{"reference/shell.md", "", "stopped with 5"},
		{"operating/tuning.md", "", "state = ? and id = ?: 5 calls by user anonymous examined"},
		{"guides/tables.md", "", `"2 lamps"`},
		{"start/shell-tour.md", "", `"user1" : "name" => "Ada Lovelace"`},
	} {
		script := launch.BashArion + page.before
		for _, block := range shellBlock.FindAllStringSubmatch(read(t, root+"docs/"+page.name), -1) {
			script += block[1]
		}
		bash := exec.CommandContext(t.Context(), "bash", "-ec", strings.ReplaceAll(script, "127.0.0.1:34804", c.Addr("replica4")))
		bash.Dir = t.TempDir()
		bash.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + bash.Dir, "ARION_META=" + c.MetaList(), "ARION_TIMEOUT=1m"}
		bash.Env = append(bash.Env, "PROGRAM="+filepath.Join(bin, "arion"))
		out, err := bash.CombinedOutput()
		require.NoError(t, err, "%s:\n%s", page.name, out)
		require.Contains(t, string(out), page.prints, page.name)
	}
}
