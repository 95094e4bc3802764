package main

import (
	"os"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

func TestManualPagesKeepTheNamesOfArguments(t *testing.T) {
	isolate(t)
	run := func(*cobra.Command, []string) {}
	root, table := &cobra.Command{Use: "arion"}, &cobra.Command{Use: "table"}
	table.AddCommand(&cobra.Command{Use: "rename <old> <new>", Run: run})
	root.AddCommand(table, newManual())
	root.SetArgs([]string{"manual", "share/man1"})
	require.NoError(t, root.Execute())

	page, err := os.ReadFile("share/man1/arion-table-rename.1")
	require.NoError(t, err)
	require.Contains(t, string(page), "rename <old> <new>")
	require.NotContains(t, string(page), "Auto generated", "that line has the day of the build")
	require.NoFileExists(t, "share/man1/arion-manual.1")
}

func TestManualAndCompletionListTheFlagsOfShellCommands(t *testing.T) {
	isolate(t)
	expect(t, "__complete table create t --par", 0, "--partitions")

	status, output := runLine(t, "manual table") // the directory is also the name of a command
	require.Zero(t, status, output)
	for file, flag := range map[string]string{"arion-table-create.1": "partitions", "arion-query.1": "group_by"} {
		page, err := os.ReadFile("table/" + file)
		require.NoError(t, err)
		require.Contains(t, string(page), "--"+flag)
	}
}
