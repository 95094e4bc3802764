package docs

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/repl"
	"github.com/arionkv/arion/test/cluster"
)

// exchange is a command at the prompt, with the lines up to the next prompt or the end of the block.
var exchange = regexp.MustCompile("(?m)^arion/temp> (.*)\n((?:[^a`].*\n)*)")

// TestExamplesPrintWhatIsShown types the examples of the introductory pages.
func TestExamplesPrintWhatIsShown(t *testing.T) {
	metas := cluster.Start(t, cluster.Options{Replicas: 1}).Metas()
	a := admin.New(cluster.Connect(t, metas))
	_, err := a.CreateTable(t.Context(), "temp", admin.CreateOptions{Replicas: 1})
	require.NoError(t, err)
	require.NoError(t, a.WaitReady(t.Context(), "temp"))
	var out strings.Builder
	s := &command.Session{Metas: metas, Table: "temp", Timeout: time.Minute, Printer: &render.Printer{Out: &out, Err: &out, Format: render.Table, Quiet: true}}
	s.Printer.Screen = func() (int, int) { return 200, 50 } // the pages show a terminal
	defer s.Close()
	for _, page := range []string{"README.md", "docs/start/concepts.md", "docs/guides/data-modelling.md", "docs/guides/transactions.md", "docs/guides/queries.md"} {
		examples := exchange.FindAllStringSubmatch(read(t, root+page), -1)
		require.NotEmpty(t, examples, page)
		for _, example := range examples {
			out.Reset()
			repl.Script(t.Context(), s, repl.Options{Name: page}, strings.NewReader(example[1]))
			assert.Equal(t, example[2], out.String(), "%s: %s", page, example[1])
		}
	}
}
