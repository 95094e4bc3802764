package bulk

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer/live"
)

// Editors end a file with a newline, which is no part of the password. Blanks are.
func TestPasswordOfAnAerospikeSource(t *testing.T) {
	t.Chdir(t.TempDir())
	c := &cli.Run{Args: []string{"db"}, Flags: pflag.NewFlagSet("", pflag.ContinueOnError)}
	copyAerospikeFlags(c.Flags)
	require.NoError(t, c.Flags.Parse(strings.Fields("--source_user ada --source_password_file password --alternate")))
	for _, ending := range []string{"", "\n", "\r\n"} {
		require.NoError(t, os.WriteFile("password", []byte(" a b "+ending), 0o600))
		source, err := aerospikeSource(c, "shop")
		require.NoError(t, err)
		want := live.AerospikeCluster{Seed: "db", Namespace: "shop", User: "ada", Password: " a b ", Alternate: true}
		require.Equal(t, want, source)
	}
}
