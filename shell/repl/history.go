package repl

import (
	"bufio"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/durable"
)

// HistoryEnv names the variable with the path of the history file.
const HistoryEnv = "ARION_HISTORY"

// historyLines is what a person may scroll back over several weeks.
const historyLines = 5000

// historyFile returns the path of the history. Each profile has its own, so that a command for one
// cluster is not recalled on another. Without a home directory the path is empty, and the history
// is kept in memory only.
func historyFile(profile string) string {
	if path := os.Getenv(HistoryEnv); path != "" {
		return path
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return ""
	}
	if profile != "" {
		profile = "." + filepath.Base(profile)
	}
	return filepath.Join(home, ".arion_history"+profile)
}

// protect makes the history file private, since commands contain keys and values. Anything but a
// regular file is left alone: people name /dev/null to have no history.
func protect(path string) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		_ = os.Chmod(path, 0o600) // it may belong to somebody else
	}
}

// tidy removes repeated lines from the history file, keeping the latest of each. It must run before
// the line editor opens the file, because it replaces the file by a rename. After any failure the
// file stays as it was.
func tidy(path string) {
	f, err := os.Open(path)
	if err != nil {
		return // there is none yet
	}
	defer f.Close()
	var lines []string
	scanner := bufio.NewScanner(f)
	scanner.Buffer(nil, 1<<20)
	for scanner.Scan() {
		lines = append(lines, scanner.Text())
	}
	if scanner.Err() != nil {
		return // a strange file is left alone
	}
	kept := dedupe(lines)
	if len(kept) == len(lines) {
		return
	}
	_ = durable.WriteFile(path, []byte(strings.Join(kept, "\n")+"\n"), 0o600) // the old file serves as well
}

// dedupe keeps the last of equal lines.
func dedupe(lines []string) []string {
	seen := map[string]bool{}
	var kept []string
	for _, line := range slices.Backward(lines) {
		if line != "" && !seen[line] {
			seen[line] = true
			kept = append(kept, line)
		}
	}
	slices.Reverse(kept)
	return kept
}

// history decides what is remembered.
type history struct{ last string }

// remember keeps a line unless it begins with a blank, repeats the last one, or
// holds a secret.
func (h *history) remember(rl editor, text string) {
	flat := strings.Map(disguised, text) // read() turns it back
	if flat == "" || flat[0] == ' ' || flat == h.last || secrets.MatchString(flat) {
		return
	}
	h.last = flat
	// A history that cannot be written must not disturb the work.
	_ = rl.SaveHistory(flat)
}

// secrets finds passwords, tokens, and URLs with credentials.
var secrets = regexp.MustCompile(`(?i)password|secret=|token=|--token\b|://[^/\s]+@`)
