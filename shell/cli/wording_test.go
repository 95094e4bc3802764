package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCountsOfOneFromTheServers(t *testing.T) {
	for text, want := range map[string]string{
		"1 shards are not as they should be; 1 replica servers do not obey": "1 shard is not as it should be; 1 replica server does not obey",
		"11 replicas and 1 leaders would move":                              "11 replicas and 1 leader would move",
		"1 leaders, 21 replicas":                                            "1 leader, 21 replicas",
	} {
		require.Equal(t, want, Singulars(text))
	}
}
