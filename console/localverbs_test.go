package console

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/fakekv"
)

func TestCommandLineReachesNoFilesOrPrograms(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("VISUAL", "touch made")
	t.Setenv("PAGER", "touch made")
	require.NoError(t, os.WriteFile("script", []byte("set k s v\n"), 0o600))
	s := newSite(t, fakekv.Options{}, unsecured)
	for _, line := range []string{
		"source script", `\i script`, "watch 1s source script -n 1", "edit", `\e script`, "history", `\s`,
		"output_file made", "OUTPUT-FILE made", `\o made`, "pager on", "output csv", `\x`, `\q`,
	} {
		for _, confirm := range []*string{nil, new("")} {
			require.Equal(t, command.ExitRefused, s.run(line, confirm).Exit, line)
		}
	}
	for _, line := range []string{"source scr", `\\i scr`, "edit scr", "output_file scr"} {
		require.NotContains(t, string(fetch[json.RawMessage](s, "complete", `{"line": "`+line+`"}`)), "script")
	}
	require.Zero(t, s.kv.Len("temp"))
	for _, line := range []string{`\d`, "show tables", `set k s {"a": "file:script"}`} {
		require.Zero(t, s.run(line, nil).Exit, line)
	}
	value, _ := s.kv.Value("temp", []byte("k"), []byte("s"))
	require.JSONEq(t, `{"a": "file:script"}`, string(value))
	require.NoFileExists(t, "made")
}
