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

func TestSampleOfTheFirstReleaseLoads(t *testing.T) {
	c, err := Load("testdata/released/0b606ae2.toml", nil)
	require.NoError(t, err)
	require.Empty(t, warnedKeys(c))
}

// If the removed setting were ignored, gossip that the operator wants encrypted would be sent in plain text.
func TestGossipKeyIsRejectedWithoutBeingShown(t *testing.T) {
	const key = "MDEyMzQ1Njc4OWFiY2RlZg=="
	t.Setenv("ARION_GOSSIP_KEY", key)
	_, err := Load("", nil)
	require.ErrorContains(t, err, "ARION_GOSSIP_KEY is not a setting")
	require.NotContains(t, err.Error(), key)
}
