package cli

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

func TestStartBeyondRetentionNamesTheEarliestTime(t *testing.T) {
	advice := func(cause string) string {
		return failureOfCall(&client.Error{Kind: client.ErrChangesLost, Cause: errors.New(cause)}).Try
	}
	const tooEarly = "a shard retains its changes only since 2027-01-06T06:00:00.5Z, not since 2027-01-06T05:00:00Z"
	require.Contains(t, advice(tooEarly), "from 2027-01-06T06:00:00.5Z on")
	require.Contains(t, advice("the table was restored"), "--copy")
}
