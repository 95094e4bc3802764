package hostname

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIsAddress(t *testing.T) {
	for host, want := range map[string]bool{
		"10.0.0.1": true, "10.0.0.1:80": true, "[::1]": true, "[::1]:80": true, "localhost:80": true,
		"": false, "db1:80": false, "10.0.0.1.example.test": false, "localhost.example.test:80": false,
	} {
		require.Equal(t, want, IsAddress(host), host)
	}
}
