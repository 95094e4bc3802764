package oxia

import (
	"bytes"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/repl"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

var varying = regexp.MustCompile(`,"(elapsed_ms|node)":[^,}]+`)

// TestShell runs the transcripts of ordered tables. Rewrite them with -rewrite.
func TestShell(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	s := &command.Session{Metas: start(t, 1, 4).Metas(), Table: "default", Timeout: patience}
	defer s.Close()
	run := func(script string, format render.Format) string {
		var out bytes.Buffer
		s.Printer = &render.Printer{Out: &out, Err: &out, Format: format, Quiet: true}
		status := repl.Script(t.Context(), s, repl.Options{Name: "script"}, strings.NewReader(script))
		return fmt.Sprintf("%sexit %d\n", varying.ReplaceAllString(out.String(), ""), status)
	}
	require.Contains(t, run("help get", render.Table), "--nearest")
	datadriven.RunTest(t, "testdata/shell.txt", func(_ *testing.T, d *datadriven.TestData) string {
		if d.HasArg("json") {
			return run(d.Input, render.JSON)
		}
		return run(d.Input, render.Table)
	})
}

func TestExample(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	cluster.DependOnCheckout()
	out, err := exec.CommandContext(t.Context(), "go", "run", "-trimpath", "../../client/examples/ordered", "-meta", start(t, 1, 4).Metas()[0]).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Equal(t, `ada has the job: true
bob has the job: false
in a city with L: /example/users/ada
/example/queue/e-00000000000000000001 is first
host-1 has led
host-2 has led
`, string(out))
}
