package duplicate

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSurveyChoosesAndChecksTheCluster(t *testing.T) {
	const old, other = 1, 2
	known := metaGroup{cluster: old}
	for name, tc := range map[string]struct {
		known    metaGroup
		answers  map[int64]int // of three addresses
		nodeless bool
		want     int64
		refusal  string
	}{
		"new, and nobody answers":      {},
		"new, with a majority":         {answers: map[int64]int{old: 2, other: 1}, want: old},
		"new, with one answer":         {answers: map[int64]int{old: 1}, want: old},
		"new, with a tie":              {answers: map[int64]int{old: 1, other: 1}, refusal: "several clusters"},
		"all addresses were replaced":  {known: known, want: old},
		"a stranger at one address":    {known: known, answers: map[int64]int{other: 1}, want: old},
		"a stranger at most addresses": {known: known, answers: map[int64]int{other: 2}, refusal: "now points to"},
		"empty meta servers":           {known: known, answers: map[int64]int{other: 3}, nodeless: true, want: old},
	} {
		t.Run(name, func(t *testing.T) {
			found := survey{addresses: 3, answers: tc.answers, nodeless: map[int64]bool{other: tc.nodeless}}
			chosen, err := found.choose(tc.known)
			if err == nil {
				err = found.check(chosen.cluster, nil)
			}
			if tc.refusal != "" {
				require.ErrorContains(t, err, tc.refusal)
				return
			}
			require.NoError(t, err)
			require.Equal(t, tc.want, chosen.cluster)
		})
	}
}
