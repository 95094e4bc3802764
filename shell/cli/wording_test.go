package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCountsOfOneInWhatIsLeft(t *testing.T) {
	for text, want := range map[string]string{
		"11 leaders, 1 replicas": "11 leaders, 1 replica",
		"1 leaders, 21 replicas": "1 leader, 21 replicas",
	} {
		require.Equal(t, want, Singulars(text))
	}
}
