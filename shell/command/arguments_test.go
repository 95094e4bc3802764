package command

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestSeconds(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "90": 90 * time.Second, "1500ms": time.Second, "1h30m": 90 * time.Minute, "2d": 48 * time.Hour, "1w": 168 * time.Hour,
	} {
		got, err := seconds("ttl", text)
		require.NoError(t, err)
		require.Equal(t, want, got, text)
	}
	// 30501 weeks are three days more than 2^64 nanoseconds.
	for _, text := range []string{"", "-1", "999ms", "0d", "1.5d", "d", "2147483648", "30000d", "30501w"} {
		_, err := seconds("ttl", text)
		require.True(t, isUsage(err), text)
	}
}

func TestLongReserveDoesNotWrap(t *testing.T) {
	s := newShell(t)
	s.ends(ExitUsage, "drop temp -r 18446744075")
	s.ok("table show temp")
}

func TestComplete(t *testing.T) {
	s := new(Session)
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
		require.Equal(t, want, Hint(strings.Fields(line), strings.HasSuffix(line, " ")), line)
	}
}

func TestRelatedVerbsExist(t *testing.T) {
	for _, g := range allGroups() {
		for _, v := range g.verbs {
			for _, name := range v.related {
				require.NotEmpty(t, Usage(name), "help of %s names %s", v.name(), name)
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

func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pace{rate: 100}
		require.Zero(t, p.wait(50))
		require.Equal(t, 500*time.Millisecond, p.wait(100))
		require.Equal(t, 1500*time.Millisecond, p.wait(1))
		time.Sleep(time.Hour)
		require.Zero(t, p.wait(100))
		require.Equal(t, time.Second, p.wait(1), "a pause earns no burst")
	})
}
