package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestEnvVerbsChangeOnlyWhatTheyName(t *testing.T) {
	const all = "business.info,a changes.keep,60 default_ttl,5"
	for line, want := range map[string]string{
		"envs set default_ttl 1d business.info b": "business.info,b changes.keep,60 default_ttl,86400",
		"envs del default_ttl business.info":      "changes.keep,60",
		"envs clear -p changes":                   "business.info,a default_ttl,5",
		"envs clear -a":                           "",
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			for _, table := range []string{"temp", "other"} {
				s.ok("envs set default_ttl 5 changes.keep 60 business.info a --table " + table)
			}
			before := s.kv.Count(frame.RPCUpdateAppEnv)
			s.ok(line + " --table other")
			require.Equal(t, want, s.cells("key,value", "envs get other"))
			require.Equal(t, all, s.cells("key,value", "envs get"))

			s.ends(ExitNotFound, line+" --table missing --dry-run")
			s.Table = ""
			s.rejects(map[string]string{line: "use <table>"})
			require.Equal(t, before+1, s.kv.Count(frame.RPCUpdateAppEnv), "one request, so that it is atomic")
		})
	}
}
