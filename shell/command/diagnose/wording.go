package diagnose

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/ops"
)

// Programs get the texts of a finding unchanged. This file adapts them for people.

// commentOutProse makes advice that begins with commands fit for pasting: the rest of it becomes a comment. verbOf
// returns the name of the verb that words begin with, or "".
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

// explainEvidence keeps an operator from waiting for a replica that its DAMAGED file keeps closed. It also drops the
// line break with which the text of that file ends.
func explainEvidence(evidence string) string {
	if !strings.Contains(evidence, "DAMAGED says") {
		return evidence
	}
	const staysClosed = "a replica with a DAMAGED file is not reopened automatically"
	return strings.NewReplacer(ops.Reopens, staysClosed+"; only "+ops.Reopens, "\n", "").Replace(evidence)
}
