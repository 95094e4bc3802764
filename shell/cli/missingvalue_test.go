package cli

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/warn"
)

func TestAFlagThatIsNoSafeguardIsTakenAsAValueWithAWarning(t *testing.T) {
	flags := pflag.NewFlagSet("delete", pflag.ContinueOnError)
	flags.Bool("dry_run", false, "")
	flags.Bool("raw", false, "")
	arg := flags.String("arg", "", "")
	warnings, err := parseFlags(flags, []string{"--arg", "--raw"}, true)
	require.NoError(t, err)
	require.Equal(t, "--raw", *arg)
	require.Equal(t, []string{"--arg takes --raw as its value"}, warn.Texts(warnings))
}

func TestAFlagThatChoosesRecordsIsNotTakenAsAValue(t *testing.T) {
	for _, name := range []string{"table", "hash_key", "prefix", "value_equals", "where", "if", "below", "before"} {
		flags := pflag.NewFlagSet("delete", pflag.ContinueOnError)
		flags.Bool("dry_run", false, "")
		flags.String("arg", "", "")
		flags.String(name, "", "")
		_, err := parseFlags(flags, []string{"--arg", "--" + name + "=a"}, true)
		require.ErrorContains(t, err, "--arg requires a value, but is followed by the flag --"+name)
	}
}
