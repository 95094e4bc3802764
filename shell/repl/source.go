package repl

import (
	"context"
	"fmt"
	"os"

	"github.com/arionkv/arion/shell/command"
)

// maxSourced is the maximum nesting depth of source commands. It stops a file that sources itself.
const maxSourced = 16

// allowSource sets Session.Source, which enables the "source" command. A sourced file inherits its caller's
// variables and safety checks. For example, if a file is sourced at the prompt, its administrative commands need
// a prior "enable" command, and the user is asked to confirm them.
func allowSource(s *command.Session) {
	depth := 0
	s.Source = func(ctx context.Context, path, encoding string) (int, error) {
		if depth == maxSourced {
			return 0, fmt.Errorf("more than %d files are nested; %s may be sourcing itself", maxSourced, path)
		}
		f, err := os.Open(path)
		if err != nil {
			return 0, err
		}
		defer f.Close()
		depth++
		defer func() { depth-- }()
		return runScript(ctx, s, Options{Name: path, Variables: s.Variables, Encoding: encoding, Whole: true}, f), nil
	}
}
