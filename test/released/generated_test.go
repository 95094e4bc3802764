package released

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/tier"
)

// The scripts of the manuals do not notice a guess that changes. So generated files, statements, Python calls and Go
// programs must give the results of the last release, except where differencesFile says why those were wrong.
const (
	resultsFile     = "testdata/generated/results.json"
	differencesFile = "testdata/generated/differences.txt"
)

// releasedResults is the content of resultsFile.
type releasedResults struct {
	Commit string `json:"commit"`
	// Inputs is the checksum of what the generators made.
	Inputs string `json:"inputs"`
	// Members are the JSON members that the release printed, as VERB.NAME. Later ones are not compared.
	Members []string `json:"members"`
	// Checksums has one word for the result of each case, in lines.
	Checksums []string `json:"checksums"`
}

var (
	// changingMembers differ between runs, or are text for people.
	changingMembers = strings.Fields("elapsed_ms node index table cursor examined warnings would radius")
	generatedPrefix = regexp.MustCompile(`[0-9a-f]{16}(-\d{9})`)
)

func checksum(text string) string { return fmt.Sprintf("%.3x", sha256.Sum256([]byte(text))) }

func (c generatedCase) input() (text string) {
	for _, file := range c.files {
		if file.text == "" {
			text += fmt.Sprintf("%s: %q\n", file.name, file.rows)
		} else {
			text += fmt.Sprintf("%s: %q\n", file.name, file.text)
		}
	}
	return text + strings.Join(c.commands, "\n")
}

func checksumOfInputs(cases []generatedCase) string {
	var all strings.Builder
	for _, c := range cases {
		all.WriteString(c.input())
	}
	return checksum(all.String())
}

// summary returns the members of the JSON object with which command i has ended, or nil if it prints only rows.
// Each column of its rows becomes a member too.
func (c generatedCase) summary(i int) (verb string, members map[string]json.RawMessage) {
	verb, _, _ = strings.Cut(c.commands[i], " ")
	if json.Unmarshal([]byte(c.outputs[i]), &members) != nil || (members["verb"] == nil && verb != "import") {
		return verb, nil
	}
	var rows []map[string]json.RawMessage
	if json.Unmarshal(members["rows"], &rows) == nil {
		delete(members, "rows")
	}
	for n, row := range rows {
		for name, value := range row {
			members["rows."+name] = fmt.Appendf(members["rows."+name], "[%d]%s", n, value)
		}
	}
	return verb, members
}

// result returns all of a case's output that is compared.
func (c generatedCase) result(members []string) string {
	text := fmt.Sprintln("status", c.status)
	for i, output := range c.outputs {
		if verb, summary := c.summary(i); summary != nil {
			output = comparedMembers(verb, summary, members)
		}
		lines := strings.Split(generatedPrefix.ReplaceAllString(output, "generated$1"), "\n")
		switch c.commands[i] {
		case emptyTable: // it counts the records of another case
			continue
		case listRecords: // generated keys come in any order
			slices.Sort(lines)
		}
		text += fmt.Sprintf("%d: %s\n", i+1, strings.Join(lines, "\n"))
	}
	return text
}

func comparedMembers(verb string, summary map[string]json.RawMessage, members []string) (text string) {
	for _, name := range slices.Sorted(maps.Keys(summary)) {
		var failure struct{ Exit int }
		if name == "error" && json.Unmarshal(summary[name], &failure) == nil {
			text += fmt.Sprintf("exit=%d ", failure.Exit)
		} else if slices.Contains(members, verb+"."+name) {
			text += fmt.Sprintf("%s=%s ", name, summary[name])
		}
	}
	return text
}

// runRelease runs the cases with -released.program, and with the clients of the commit -released.scripts.
func runRelease(t *testing.T) (releasedResults, []generatedCase) {
	checkout := t.TempDir()
	unpack := exec.Command("sh", "-c", `git archive "$0" | tar -x -C "$1"`, *scriptsOf, checkout)
	unpack.Dir = Root(t)
	out, err := unpack.CombinedOutput()
	require.NoError(t, err, "%s", out)
	programs := allCases.generateGo()
	runGoIn(t, checkout, programs)
	cases := append(newScriptBox(t, *writeWith).runGenerated(checkout, allCases), programs...)
	results := releasedResults{Commit: *scriptsOf, Inputs: checksumOfInputs(cases), Members: membersOfCases(cases)}
	for some := range slices.Chunk(cases, 20) {
		var sums []string
		for _, c := range some {
			sums = append(sums, checksum(c.result(results.Members)))
		}
		results.Checksums = append(results.Checksums, strings.Join(sums, " "))
	}
	return results, cases
}

func membersOfCases(cases []generatedCase) []string {
	names := map[string]bool{}
	for _, c := range cases {
		for i := range c.outputs {
			verb, summary := c.summary(i)
			for name := range summary {
				if !slices.Contains(changingMembers, name) {
					names[verb+"."+name] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

func recordGenerated(t *testing.T) {
	results, _ := runRelease(t)
	text, err := json.MarshalIndent(results, "", " ")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(resultsFile, append(text, '\n'), 0o644))
}

// acceptedDifferences returns the words CASE=CHECKSUM of differencesFile. Each paragraph must begin with its reason.
func acceptedDifferences(t *testing.T) (words []string) {
	text, err := os.ReadFile(differencesFile)
	require.NoError(t, err)
	for paragraph := range strings.SplitSeq(string(text), "\n\n") {
		require.True(t, strings.HasPrefix(paragraph, "# "), "%s gives no reason for %s", differencesFile, paragraph)
		for line := range strings.Lines(paragraph) {
			if line[0] != '#' {
				words = append(words, strings.Fields(line)...)
			}
		}
	}
	return words
}

// With -released.scripts, the results come from the released program itself; see make test-compare.
func TestGeneratedCasesEndAsInTheLastRelease(t *testing.T) {
	tier.Deep(t)
	compareGenerated(t, allCases)
}

func TestGeneratedSampleEndsAsInTheLastRelease(t *testing.T) { compareGenerated(t, sampleOfCases) }

func compareGenerated(t *testing.T, counts caseCounts) {
	program := cluster.Binary(t)
	programs := counts.generateGo()
	setOutputs(programs, runGoPrograms(t, commandsOf(programs))) // while no other test runs
	t.Parallel()
	var want releasedResults
	var former []generatedCase
	if *scriptsOf != "" {
		want, former = runRelease(t)
	} else {
		text, err := os.ReadFile(resultsFile)
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, &want))
	}
	all := append(slices.Concat(allCases.generate()), allCases.generateGo()...)
	require.Equal(t, want.Inputs, checksumOfInputs(all), "the generators have changed: run make record-generated")
	box := newScriptBox(t, program)
	cases := append(box.runGenerated(Root(t), counts), programs...)

	accepted, sums := acceptedDifferences(t), strings.Fields(strings.Join(want.Checksums, " "))
	var differences []string
	for _, c := range cases {
		i := slices.IndexFunc(all, func(other generatedCase) bool { return other.name == c.name })
		got := c.result(want.Members)
		if checksum(got) == sums[i] {
			continue
		}
		difference := c.name + "=" + checksum(got)
		differences = append(differences, difference)
		was := "make test-compare shows it"
		if former != nil {
			was = former[i].result(want.Members)
		}
		if !slices.Contains(accepted, difference) {
			t.Errorf("%s is not in %s\n%s\n--- now:\n%s--- with %s:\n%s",
				difference, differencesFile, c.input(), got, want.Commit, was)
		}
	}
	if counts == allCases {
		assert.Empty(t, missing(accepted, differences), "%s lists differences that do not occur", differencesFile)
	}

	checkRowsAreAccountedFor(t, cases)
	box.checkPrintedFlags(cases)
}
