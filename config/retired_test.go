package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func warnedKeys(c *Config) (keys []string) {
	for _, p := range c.Warnings() {
		keys = append(keys, p.Key)
	}
	return keys
}

func TestSamplesOfReleasesLoad(t *testing.T) {
	for commit, warned := range map[string][]string{
		"849759f":  {"raft.log_shards", "replica.max_scanners", "replica.scanner_ttl", "replica.proposal_queue"},
		"0b606ae2": nil,
	} {
		c, err := Load("testdata/released/"+commit+".toml", nil)
		require.NoError(t, err, commit)
		require.Equal(t, warned, warnedKeys(c), commit)
	}
}

func TestRetiredSettingInTheEnvironment(t *testing.T) {
	t.Setenv("ARION_REPLICA_SCANNER_TTL", "1m")
	c, err := Load("", nil)
	require.NoError(t, err)
	require.Equal(t, []string{"replica.scanner_ttl"}, warnedKeys(c))
	require.NotContains(t, c.Effective(), "replica.scanner_ttl")
}

func TestGossipKeyIsRejectedWithItsSuccessor(t *testing.T) {
	const key = "MDEyMzQ1Njc4OWFiY2RlZg=="
	t.Setenv("ARION_GOSSIP_KEY", key)
	_, err := Load("", nil)
	require.ErrorContains(t, err, "tls.certs")
	require.NotContains(t, err.Error(), key)

	decoded, err := Gossip{Key: key}.KeyBytes()
	require.NoError(t, err)
	require.Equal(t, "0123456789abcdef", string(decoded))
	_, err = Gossip{Key: "MDEy"}.KeyBytes()
	require.Error(t, err)
}
