package cli

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

func TestAFlagThatIsNoSafeguardIsTakenAsAValueWithAWarning(t *testing.T) {
	flags := pflag.NewFlagSet("delete", pflag.ContinueOnError)
	flags.Bool("dry_run", false, "")
	flags.Bool("raw", false, "")
	arg := flags.String("arg", "", "")
	warnings, err := parseFlags(flags, []string{"--arg", "--raw"}, true)
	require.NoError(t, err)
	require.Equal(t, "--raw", *arg)
	require.Equal(t, []string{"--arg takes --raw as its value"}, warnings)
}
