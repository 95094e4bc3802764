package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFirstPageOfHelpFitsAScreen(t *testing.T) {
	isolate(t)
	for _, line := range []string{"", "--help", "-h", "help"} {
		status, page := runLine(t, line)
		require.Zero(t, status, line)
		require.Equal(t, firstPage(), page, line)
	}
	require.Less(t, strings.Count(firstPage(), "\n"), 24, "one line is the next prompt's")
	for line := range strings.Lines(firstPage()) {
		assert.LessOrEqual(t, len(line), 80, line)
	}
}

func TestTopicsLeadToEveryCommand(t *testing.T) {
	isolate(t)
	_, list, _ := strings.Cut(firstPage(), "explains one:\n")
	var pages strings.Builder
	for _, topic := range regexp.MustCompile(`(?m)^  (\w+)`).FindAllStringSubmatch(list, -1) {
		status, page := runLine(t, "help "+topic[1])
		require.Zero(t, status, page)
		if topic[1] != "all" {
			pages.WriteString(page)
		}
	}
	root, _ := newRoot()
	for _, c := range root.Commands() {
		if !c.Hidden {
			assert.Contains(t, pages.String(), "\n  "+c.Name()+" ")
		}
	}
	assert.Contains(t, pages.String(), "--cert directory")
	expect(t, "help all", 0, "\n  replica ")
	expect(t, "__complete help ser", 0, "servers")
}

func TestHelpListsBooleanFlagsWithoutValues(t *testing.T) {
	isolate(t)
	for _, line := range []string{"help flags", "help all", "shell --help", "meta --help", "help cert node", "help get"} {
		status, page := runLine(t, line)
		require.Zero(t, status, line)
		assert.Contains(t, page, "  --", line)
		assert.NotContains(t, page, "true|false", line)
	}
}
