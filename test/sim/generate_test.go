package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSeedDeterminesTheSchedule(t *testing.T) {
	require.Equal(t, generate(7, 40), generate(7, 40))
	require.NotEqual(t, generate(7, 40).steps, generate(8, 40).steps)
}

// TestActionsOfASubjectMeet notices an action that has become so rare that a search of an hour or two
// would not try it directly before or after a related one.
func TestActionsOfASubjectMeet(t *testing.T) {
	met := map[[2]string]bool{}
	for seed := range uint64(1000) {
		steps := generate(seed, 40).steps
		for i, s := range steps[1:] {
			met[[2]string{steps[i][0], s[0]}] = true
		}
	}
	for _, subject := range subjects {
		for _, first := range subject {
			for _, second := range subject {
				require.True(t, met[[2]string{first.name, second.name}], "%s is never followed by %s", first.name, second.name)
			}
		}
	}
}
