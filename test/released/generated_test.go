package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/arionkv/arion/test/cluster"
)

var generatedPrefix = regexp.MustCompile(`[0-9a-f]{16}(-\d{9})`)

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

func TestImportsOfGeneratedFiles(t *testing.T) {
	t.Parallel()
	box := newScriptBox(t, cluster.Binary(t))
	cases := generate("file", casesPerTable, fileCase)
	box.runGenerated(cases)
	checkRowsAreAccountedFor(t, cases)
	box.checkPrintedFlags(cases)
}
