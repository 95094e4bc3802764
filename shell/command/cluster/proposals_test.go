package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

// A number that wrapped around or was read in part would name some other partition.
func TestMalformedPartitionsAreRefused(t *testing.T) {
	for _, text := range []string{"", "1", "1.", ".1", "1.2.3", "-1.0", "1.-1", "1.0x", "4294967297.0", "1.2147483648"} {
		_, err := partitionID(text)
		require.True(t, cli.IsUsage(err), "%q", text)
	}
}
