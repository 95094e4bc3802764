package released

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPrograms is the entry point that runGoIn copies into a release. Only a test can have simulated time.
func TestPrograms(t *testing.T) {
	input, err := os.ReadFile("programs.json")
	require.NoError(t, err)
	var programs [][]string
	require.NoError(t, json.Unmarshal(input, &programs))
	output, err := json.Marshal(runGoPrograms(t, programs))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile("results.json", output, 0o600))
}
