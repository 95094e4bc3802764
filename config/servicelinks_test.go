package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVariablesOfAKubernetesServiceAreNoSettings(t *testing.T) {
	for _, service := range []string{"ARION_META", "ARION_REPLICA_EXTERNAL"} {
		for suffix, value := range map[string]string{
			"SERVICE_HOST":         "10.96.0.7",
			"SERVICE_PORT":         "34601",
			"SERVICE_PORT_RPC_TLS": "34601",
			"PORT":                 "tcp://10.96.0.7:34601",
			"PORT_34601_TCP":       "tcp://10.96.0.7:34601",
			"PORT_34601_TCP_PROTO": "tcp",
			"PORT_34601_TCP_PORT":  "34601",
			"PORT_36601_UDP_ADDR":  "10.96.0.7",
		} {
			t.Setenv(service+"_"+suffix, value)
		}
	}
	_, err := Load("", nil)
	require.NoError(t, err)

	for _, typo := range []string{"ARION_RPC_PORT=1", "ARION_META_SERVER=a:1", "ARION_META_PORTS=1"} {
		name, _, _ := strings.Cut(typo, "=")
		err := checkEnvNames([]string{"ARION_META_SERVICE_HOST=10.96.0.7", typo})
		require.ErrorContains(t, err, name+" is not a setting")
	}
}
