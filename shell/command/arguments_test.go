package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/test/fakekv"
)

func TestLongReserveDoesNotWrap(t *testing.T) {
	s := newShell(t)
	s.ends(ExitUsage, "drop temp -r 18446744075")
	s.ok("table show temp")
}

func TestComplete(t *testing.T) {
	s := new(cli.Session)
	for line, want := range map[string]string{
		"multi_get_":               "multi_get_range multi_get_sortkeys",
		"table ren":                "rename",
		"help table ren":           "rename",
		"watch 1s table ren":       "rename",
		"get_app":                  "get_app_envs",
		"scan --hash_p":            "--hash_prefix",
		"get k s -o js":            "json jsonl",
		"cluster level -o json st": "steady stopped",
		"cluster level steady st":  "",
		"envs set default_t":       "default_ttl",
		"nonsense ":                "",
	} {
		words := strings.Split(line, " ")
		last := len(words) - 1
		require.Equal(t, want, strings.Join(s.Complete(words[:last], words[last]), " "), line)
	}
}

func TestHint(t *testing.T) {
	for line, want := range map[string]string{
		"": "", "nonsense": "", "get": " <hash_key> <sort_key>", "get k ": "<sort_key>", "get -o json --hex k ": "<sort_key>", "get k s": "",
	} {
		require.Equal(t, want, cli.Hint(strings.Fields(line), strings.HasSuffix(line, " ")), line)
	}
}

func TestRelatedVerbsExist(t *testing.T) {
	for _, g := range cli.Groups() {
		for _, v := range g.Verbs {
			for _, name := range v.Related {
				require.NotEmpty(t, cli.Usage(name), "help of %s names %s", v.Name(), name)
			}
		}
	}
}

func TestJSONOfServersStaysReadable(t *testing.T) {
	s := newShell(t)
	s.kv.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Reply: &base.String{V: `{"a":"b c"}`}})
	for _, format := range []string{"table", "wide", "json"} {
		require.Contains(t, s.ok("server_stat -t replica-server -o "+format), `{"a":"b c"}`)
	}
}
