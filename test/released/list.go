// Package released holds Arion to the two promises of docs/operating/upgrading.md.
//
// The files in lists/ record what programs may rely on, an entry to a line. Tests here, in cmd/arion and in
// shell/command collect the same from today's code and pass it to Check. The archives in testdata/ hold
// what released builds have stored; stored_test.go opens them.
package released

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

var record = flag.Bool("released.record", false, "add what is new to the lists in test/released/lists")

// Check fails the test if an entry of the list with that name is not among the present ones. New entries
// pass, and -released.record adds them to the list. Nothing ever removes one.
func Check(t *testing.T, name string, present []string) {
	t.Helper()
	require.NotEmpty(t, present, "nothing was collected for the list %s", name)
	path := filepath.Join(Root(t), "test", "released", "lists", name+".txt")
	text, err := os.ReadFile(path)
	if !*record || !errors.Is(err, fs.ErrNotExist) {
		require.NoError(t, err)
	}
	recorded := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	if gone := missing(recorded, present); len(gone) > 0 {
		t.Errorf("%d released entries of %s are gone or changed, which breaks programs that use them. "+
			"Keep them beside their successors (see docs/operating/upgrading.md):\n\t%s", len(gone), path, strings.Join(gone, "\n\t"))
	}
	if *record {
		all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(recorded, present))))
		require.NoError(t, os.WriteFile(path, []byte(strings.Join(all, "\n")+"\n"), 0o644))
	}
}

// missing returns the recorded entries that are not present.
func missing(recorded, present []string) []string {
	present = slices.Sorted(slices.Values(present))
	return slices.DeleteFunc(slices.Clone(recorded), func(entry string) bool {
		_, found := slices.BinarySearch(present, entry)
		return found
	})
}

// Flags returns the entries for the flags of a command: name, type, default and letter.
func Flags(command string, flags *pflag.FlagSet) (entries []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		entries = append(entries, fmt.Sprintf("%s --%s %s %q", command, f.Name, f.Value.Type(), f.DefValue))
		if f.Shorthand != "" {
			entries = append(entries, fmt.Sprintf("%s -%s is --%s", command, f.Shorthand, f.Name))
		}
	})
	return entries
}

// Root returns the directory of the module.
func Root(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	require.NoError(t, err)
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		require.NotEqual(t, dir, filepath.Dir(dir), "the test does not run inside the module")
		dir = filepath.Dir(dir)
	}
}
