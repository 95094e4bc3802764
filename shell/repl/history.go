package repl

import (
	"bufio"
	"os"
	"path/filepath"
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

// tidy removes repeated lines from the history file, keeping the latest of each, and those beyond
// historyLines. After any failure the file stays as it was.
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
	kept := newest(dedupe(lines))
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

func newest(lines []string) []string { return lines[max(len(lines)-historyLines, 0):] }

// history holds the lines that can be recalled.
type history struct {
	path        string // empty if there is no file
	lines       []string
	afterSecret bool // the previous line was about a password, so this one may be the password
}

// loadHistory reads a history file. A history that cannot be read or written must not disturb the work.
func loadHistory(path string) history {
	tidy(path)
	protect(path)
	text, _ := os.ReadFile(path)
	var lines []string
	for line := range strings.Lines(string(text)) {
		if trimmed := strings.TrimSpace(line); trimmed != "" {
			lines = append(lines, strings.Map(undisguised, trimmed))
		}
	}
	return history{path: path, lines: newest(lines)}
}

// remember keeps a line unless it begins with a blank or holds a secret. A line that was not understood is kept
// only in memory, so that it can be corrected.
func (h *history) remember(text string, understood bool) {
	suspect := h.afterSecret && !understood
	h.afterSecret = secrets.MatchString(text) || (!understood && logins.MatchString(text))
	if text == "" || text[0] == ' ' || suspect || h.afterSecret {
		return
	}
	if len(h.lines) == 0 || text != h.lines[len(h.lines)-1] {
		h.lines = newest(append(h.lines, text))
		if understood {
			h.save(text)
		}
	}
}

// save opens the file for each line, since another shell may have replaced it.
func (h *history) save(text string) {
	f, err := os.OpenFile(h.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return
	}
	defer f.Close()
	_, _ = f.WriteString(strings.Map(disguised, text) + "\n")
}

// The file has one line for each entry, so control character b is stored as firstControl+b. These 32 code points are
// Unicode noncharacters, reserved for internal use.
const firstControl = '\ufdd0'

// disguised returns the stand-in for r if it is a control character, or else r.
func disguised(r rune) rune {
	if r < ' ' {
		return firstControl + r
	}
	return r
}

// undisguised returns the control character that r stands for, or else r.
func undisguised(r rune) rune {
	if firstControl <= r && r < firstControl+' ' {
		return r - firstControl
	}
	return r
}
