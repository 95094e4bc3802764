package shell_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/fakekv"
)

// What export writes to standard output, import reads from standard input, and
// nothing else is in it.
func TestStreams(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	cluster.CreateTable("copy", 8)
	run := func(table, line, in string) (out, err string) {
		var stdout, stderr bytes.Buffer
		s := &command.Session{Metas: cluster.Metas(), Table: table, Timeout: 10 * time.Second, Stdin: strings.NewReader(in),
			Printer: &render.Printer{Out: &stdout, Err: &stderr, Format: render.Table}}
		defer s.Close()
		commands, syntax := parse.Line(line)
		require.NoError(t, syntax)
		require.Equal(t, command.ExitOK, s.Run(t.Context(), commands[0]), stderr.String())
		return stdout.String(), stderr.String()
	}
	run("temp", "set a b c", "")
	records, notes := run("temp", "export - -F csv", "")
	require.Equal(t, "hash_key,sort_key,value,expires,base64_columns\na,b,c,,\n", records)
	require.Contains(t, notes, `1 record of "temp" exported`)
	run("copy", "import - -F csv", records)
	value, _ := run("copy", "get a b", "")
	require.Equal(t, "\"c\"\n", value)
}
