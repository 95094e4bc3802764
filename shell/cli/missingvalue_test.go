package cli

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

func TestAFlagIsNotTakenAsAValue(t *testing.T) {
	for _, name := range []string{"table", "hash_key", "prefix", "value_equals", "where", "if", "before", "raw"} {
		flags := pflag.NewFlagSet("delete", pflag.ContinueOnError)
		flags.Bool("dry_run", false, "")
		flags.String("arg", "", "")
		flags.String(name, "", "")
		_, err := parseFlags(flags, []string{"--arg", "--" + name + "=a"}, true)
		require.ErrorContains(t, err, "--arg requires a value, but is followed by the flag --"+name)
	}
}
