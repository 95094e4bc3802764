package version

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCommitOfEachKindOfBuild(t *testing.T) {
	const hash = "0123456789abcdef0123456789abcdef01234567"
	const unexpanded = "$" + "Format:%H$"
	checkout := func(modified string) debug.BuildInfo {
		return debug.BuildInfo{Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: hash}, {Key: "vcs.modified", Value: modified}}}
	}
	module := func(version string) debug.BuildInfo { return debug.BuildInfo{Main: debug.Module{Version: version}} }
	for name, tc := range map[string]struct {
		info           debug.BuildInfo
		archived, want string
	}{
		"checkout":               {checkout("false"), unexpanded, "0123456789ab"},
		"edited checkout":        {checkout("true"), unexpanded, "0123456789ab+"},
		"go install":             {module("v0.0.0-20260102030405-0123456789ab"), unexpanded, "0123456789ab"},
		"go install after a tag": {module("v0.1.1-0.20260102030405-0123456789ab"), unexpanded, "0123456789ab"},
		"go install of a tag":    {module("v0.1.0"), unexpanded, "v0.1.0"},
		"git archive":            {module("(devel)"), hash, "0123456789ab"},
		"archive in a checkout":  {checkout("true"), "fedcba9876543210", "fedcba987654"},
		"copied files":           {module("(devel)"), unexpanded, "unknown"},
	} {
		require.Equal(t, tc.want, commitOf(&tc.info, tc.archived), name)
	}
}
