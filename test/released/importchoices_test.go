package released

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	files "github.com/arionkv/arion/shell/transfer"
)

// These checks use the generated files, but need no earlier release.

type importSummary struct {
	Written, Rejected, Skipped int
	WouldWrite                 int  `json:"would_write"`
	SpreadRows                 *int `json:"spread_rows"`
	HeaderLine                 int  `json:"header_line"`
	Flags                      []string
}

// importOf returns the summary of the import of a case's file, unless that import was refused or has printed no JSON.
func (c generatedCase) importOf(file int) (s importSummary, found bool) {
	err := json.Unmarshal([]byte(c.outputs[1+file]), &s)
	return s, err == nil && s.Flags != nil
}

func checkRowsAreAccountedFor(t *testing.T, cases []generatedCase) {
	for _, c := range cases {
		for i, file := range c.files {
			s, found := c.importOf(i)
			if !found {
				continue
			}
			stored := s.Written + s.WouldWrite
			if s.SpreadRows != nil {
				stored = *s.SpreadRows
			}
			rows := len(slices.DeleteFunc(slices.Clone(file.rows), func(row []string) bool {
				return strings.Join(row, "") == "" && !strings.HasSuffix(file.name, ".jsonl")
			}))
			if s.HeaderLine > 0 || (strings.Contains(c.commands[1+i], "--column_names") && hasHeaderFlag(c)) {
				rows--
			}
			// A row of several lines that is not stored may count once for each.
			surplus, lineBreaks := stored+s.Rejected+s.Skipped-rows, strings.Count(fmt.Sprint(file.rows), "\n")
			assert.True(t, 0 <= surplus && surplus <= min(lineBreaks, s.Rejected+s.Skipped),
				"%d rows too many\n%s\n%s", surplus, c.input(), c.outputs[1+i])
		}
	}
}

func hasHeaderFlag(c generatedCase) bool { return strings.HasSuffix(c.commands[1], "--header") }

// checkPrintedFlags imports the files again, with the printed flags in place of --types auto.
func (b *scriptBox) checkPrintedFlags(cases []generatedCase) {
	cases = slices.DeleteFunc(slices.Clone(cases), func(c generatedCase) bool { return c.files == nil })
	again, adopted := slices.Clone(cases), 0
	for n, c := range cases {
		again[n].commands = slices.Clone(c.commands)
		for i := range c.files {
			if s, found := c.importOf(i); found {
				command := c.commands[1+i]
				if slices.Contains(s.Flags, "--types") {
					command = strings.Replace(command, " --types auto", "", 1)
				}
				again[n].commands[1+i] = command + " " + files.CommandLine(s.Flags)
				adopted++
			}
		}
	}
	require.Greater(b.t, adopted, len(cases))
	b.runInShells("again", again)
	previewed := strings.Fields("import.rows.hash_key import.rows.key import.rows.value bins.rows.key bins.rows.bins")
	for n, c := range again {
		c.status = cases[n].status // a named key replaces a repeated one, and rejects no row for it
		assert.Equal(b.t, cases[n].result(previewed), c.result(previewed), c.input())
	}
}
