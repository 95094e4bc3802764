package diagnose

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/ops"
)

func TestProseAfterCommandsBecomesAComment(t *testing.T) {
	verbOf := func(words []string) string { return map[string]string{"doctor": "doctor", "top": "top"}[words[0]] }
	for next, want := range map[string]string{
		"doctor; top":                  "doctor; top",
		"doctor; top; look at the log": "doctor; top # look at the log",
		"doctor; wait; then: top":      "doctor # wait; then: top",
		"bring it back; doctor":        "bring it back; doctor",
		"top, or wait; it passes":      "top, or wait; it passes",
	} {
		require.Equal(t, want, commentOutProse(next, verbOf))
	}
}

func TestEvidenceSaysThatADamagedReplicaStaysClosed(t *testing.T) {
	const unreadable = "closed (input/output error); " + ops.Reopens
	require.Equal(t, unreadable, explainEvidence(unreadable))
	require.Contains(t, explainEvidence("closed (as d/DAMAGED says: mismatch\n); "+ops.Reopens),
		"mismatch); a replica with a DAMAGED file is not reopened automatically; only a replica that")
}
