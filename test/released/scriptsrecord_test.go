package released

import (
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var recordsScript = flag.Bool("released.record", false, "record the manual's commands with -released.program")

var (
	// manualCommand matches a file that a page writes, a command line, or a command at the prompt with its table.
	manualCommand = regexp.MustCompile(`(?m)^(cat > [\w.]+ <<'END'\n(?s:.*?)\nEND|echo '.*' > [\w.]+)$` +
		`|^ *(arion .*)$|^ *arion(?:/([\w-]+))?> (.*)$`)
	// needsMore matches commands that reach beyond the onebox and the directory, never end, or change its servers.
	needsMore = regexp.MustCompile(
		`\w:\d{4}|\d\.\d+\.\d+\.\d|://|[ =:][/~]|\.\./|\$[A-Z({]|[|&\\…]|--(meta|cert|follow|watch)` +
			`|^arion (onebox|meta|replica|bench|certs?|reader|embed\w*|completion|shell$)` +
			`|\b(top|ctx|dup|copy_(redis|oxia|aerospike|cluster)|node (drain|replace|forget)|cluster (restart|level))\b`,
	)
	// hasPassingRows matches the commands whose rows depend on the moment.
	hasPassingRows = regexp.MustCompile(`\b(doctor|slow_log|hot_\w+|job list|cluster plan|balance|status|rates)\b`)
	usedTable      = regexp.MustCompile(`--table ([\w-]+)`)
	createdTable   = regexp.MustCompile(`(?:^arion |table |-e ')create ([\w-]+)`)
)

// TestRecordScripts writes the script of the last release. It keeps the commands that succeed with that release:
//
//	go test ./test/released -run TestRecordScripts -released.record -released.program $(scripts/build-commit.sh COMMIT)
func TestRecordScripts(t *testing.T) {
	if !*recordsScript {
		t.Skip("it runs only with -released.record")
	}
	r := scriptRecorder{box: newScriptBox(t, *writeWith)}
	cases, err := os.ReadFile(scriptsDir + "/cases.sh")
	require.NoError(t, err)
	for line := range strings.SplitSeq(string(cases), "\n") {
		if line != "" && line[0] != '#' {
			r.try(line)
		}
	}
	for _, command := range commandsOfManual(t, Last(t)) {
		r.tryWithTables(command)
	}
	require.NoError(t, os.WriteFile(scriptOfLastRelease(t), []byte(r.script.String()), 0o644))
}

func commandsOfManual(t *testing.T, commit string) (commands []string) {
	git := exec.Command("git", "grep", "-h", "", commit, "--",
		"README.md", "docs/start/*.md", "docs/guides/*.md", "docs/operating/*.md", "docs/reference/*.md")
	git.Dir = checkout
	manual, err := git.Output()
	require.NoError(t, err)
	for _, found := range manualCommand.FindAllStringSubmatch(strings.ReplaceAll(string(manual), "\\\n", " "), -1) {
		command := found[1] + found[2]
		if found[4] != "" {
			command = "arion shell -e '" + strings.ReplaceAll(found[4], "'", `'"'"'`) + "'"
		}
		if found[3] != "" {
			command += " --table " + found[3]
		}
		if found[1] != "" || !needsMore.MatchString(command) {
			commands = append(commands, command)
		}
	}
	return commands
}

type scriptRecorder struct {
	box    *scriptBox
	script strings.Builder
}

// tryWithTables gives a command the tables that its page expects, since all pages share one onebox.
func (r *scriptRecorder) tryWithTables(command string) {
	created := createdTable.FindStringSubmatch(command)
	if created != nil && !strings.Contains(command, "index create") && r.exists(created[1]) {
		r.try("arion table drop " + created[1] + " --yes")
	}
	used := usedTable.FindStringSubmatch(command)
	if !r.try(command) && used != nil && !r.exists(used[1]) {
		r.try("arion table create " + used[1])
		r.try(command)
	}
}

// recordingLimit ends a command that waits for ever, such as one that follows changes.
const recordingLimit = 20 * time.Second

func (r *scriptRecorder) exists(table string) bool {
	step, _ := r.box.run("arion table show "+table, recordingLimit)
	return step.status == 0
}

// try records a command unless it fails, and reports whether it has.
func (r *scriptRecorder) try(command string) bool {
	step, output := r.box.run(command, recordingLimit)
	if step.status != 0 && !strings.HasSuffix(command, "# fails") {
		r.box.t.Logf("left out with status %d: %s\n%.200s", step.status, command, output)
		return false
	}
	if hasPassingRows.MatchString(command) {
		step.members = slices.DeleteFunc(step.members, func(name string) bool { return strings.HasPrefix(name, "rows[]") })
	}
	r.script.WriteString(step.String())
	return true
}
