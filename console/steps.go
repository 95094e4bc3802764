package console

import (
	"strings"

	"github.com/arionkv/arion/shell/command"
)

// Step is one step of a finding's advice: a single command, or words.
type Step struct {
	Text     string `json:"text"`
	Command  bool   `json:"command"`            // the console runs it
	Terminal bool   `json:"terminal,omitempty"` // it is a command that needs a terminal
}

// StepsOf splits the advice of a finding at semicolons, and marks the commands. A command may follow a reason, as in
// "if they are lost: shard recover 2.2 --dry-run".
func StepsOf(next string) (steps []Step) {
	for text := range strings.SplitSeq(next, "; ") {
		reason, rest, _ := strings.Cut(text, ": ")
		if last := stepOf(rest); last.Command || last.Terminal {
			steps = append(steps, Step{Text: reason + ":"}, last)
		} else {
			steps = append(steps, stepOf(text))
		}
	}
	return steps
}

// stepOf classifies a step. A sentence that only starts with a command has a comma, and one that starts with an alias,
// such as "drop the index", is never a command.
func stepOf(text string) Step {
	verb := command.Name(strings.Fields(text))
	named := (verb != "" && strings.HasPrefix(text, verb)) || strings.HasPrefix(text, "arion ")
	isCommand := named && !strings.Contains(text, ", ")
	runs := isCommand && (looking[verb] || changing[verb])
	return Step{Text: text, Command: runs, Terminal: isCommand && !runs}
}
