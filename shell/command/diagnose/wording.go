package diagnose

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/ops"
)

// This file adapts the text of doctor's findings for human-readable output. Machine-readable output gets the
// text unchanged.

// commentOutProse makes advice safe to paste into the shell. If the advice starts with commands, the prose after
// them is turned into a comment. The verbOf function must return the name of the command at the start of its
// argument, or "" if there is none.
func commentOutProse(next string, verbOf func(words []string) string) string {
	steps := strings.Split(next, "; ")
	prose := slices.IndexFunc(steps, func(step string) bool {
		return verbOf(strings.Fields(step)) == "" || strings.Contains(step, ", ")
	})
	if prose <= 0 {
		return next
	}
	return strings.Join(steps[:prose], "; ") + " # " + strings.Join(steps[prose:], "; ")
}

// explainEvidence extends the evidence text of a finding if the text mentions a replica's DAMAGED file. It adds
// a note that such a replica is not reopened automatically, so that the operator does not wait for that to
// happen. It also removes the newline that comes from the file's content.
func explainEvidence(evidence string) string {
	if !strings.Contains(evidence, "/DAMAGED") {
		return evidence
	}
	const staysClosed = "a replica with a DAMAGED file is not reopened automatically"
	return strings.NewReplacer(ops.Reopens, staysClosed+"; only "+ops.Reopens, "\n", "").Replace(evidence)
}
