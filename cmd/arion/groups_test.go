package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHelpIsGroupedByTask(t *testing.T) {
	root, _ := newRoot()
	help := root.UsageString()
	require.NotContains(t, help, "Additional Commands")
	require.Contains(t, help, startGroup+":\n  onebox ")
	last := -1
	for _, line := range []string{startGroup, "\n  onebox ", "\n  shell ", "Records:", "\n  get ", "Tables:", serverGroup, "\n  replica ", pegasusGroup, "\n  propose "} {
		at := strings.Index(help, line)
		require.Greater(t, at, last, line)
		last = at
	}
	for _, names := range ownGroups {
		for _, name := range names {
			require.Equal(t, !promptOnly[name], strings.Contains(help, "\n  "+name+" "), name)
		}
	}
}
