package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestEveryMetaLevelCanBeSetAndRead(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("cluster level steady")
		from := "steady"
		for _, level := range []string{"stopped", "blind", "freezed", "lively", "steady"} {
			changed := s.object("set_meta_level fl_" + level)
			require.Equal(t, []any{from, level}, []any{changed["from"], changed["to"]})
			require.Regexp(t, "fl_"+level+`: \w`, s.ok("get_meta_level"), "with its meaning")
			require.Regexp(t, "^the level is "+level+`: \w`, s.ok("cluster level"))
			from = level
		}
		s.rejects(map[string]string{"cluster level invalid": "not a level", "cluster level ''": "not a level"})
	})
}

// These verbs show a value, or change it if one is given.
func TestShowingAValueNeedsNoEnable(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Interactive = true
		s.says("setting", "copies 8 at once")
		for show, value := range map[string]string{"cluster level": "lively", "cluster settings copies": "16", "table replicas temp": "5"} {
			s.ok(show)
			assert.Contains(t, s.ends(ExitRefused, show+" "+value), "read-only")
		}
	})
}

func TestDryRunFindsAMisspeltClusterSetting(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("setting", "error: no setting copys", "copies 8 at once", "OK")
		s.ends(ExitFailed, "cluster settings copys 16 --dry-run")
		s.ok("cluster settings copies 16")
		require.Equal(t, []string{"copys", "copies", "copies 16"}, s.asked("setting"))
	})
}

func TestClusterInfoNestsOnlyValidObjects(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{RPC: frame.RPCClusterInfo}, 0, fakekv.Action{Reply: &wire.ConfigurationClusterInfoResponse{
			Err: codeOK, Keys: []string{"object", "cut", "name"}, Values: []string{"{\n \"a\": \"b c\"\n}", `{"a":`, "7"}}})
		line, _, _ := strings.Cut(s.ok("cluster info -o jsonl"), "\n")
		require.JSONEq(t, `{"object":{"a":"b c"},"cut":"{\"a\":","name":"7"}`, line)
	})
}

// steady is the lowest level at which lost replicas are replaced.
func TestSwitchingRepairOffIsConfirmed(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Interactive, s.Enabled = true, true
		s.types("yes", "freezed")
		s.ok("cluster level steady")
		require.Contains(t, s.ends(ExitRefused, "cluster level freezed"), "from steady to freezed")
		require.Equal(t, "steady", s.object("cluster level")["level"])
		s.ok("cluster level freezed")
		require.Equal(t, "freezed", s.object("cluster level")["level"])
	})
}

// The servers send settings without a header. The first must not be taken for one.
func TestEveryClusterSettingIsARow(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("setting", "copies  8  at once\n", "copies  8  at once\ngrace  5m  before repair\n")
		require.Equal(t, "copies,8,at once", s.cells("setting,value,meaning", "cluster settings copies"))
		require.Equal(t, "copies,8 grace,5m", s.cells("setting,value", "cluster settings"))
	})
}
