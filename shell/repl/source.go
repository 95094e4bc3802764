package repl

import (
	"context"
	"fmt"
	"os"

	"github.com/arionkv/arion/shell/command"
)

// maxSourced bounds the nesting of files, which would have no end if one of them named itself.
const maxSourced = 16

// allowSource sets Session.Source. A file has the variables and the guards of its caller: at the prompt it needs
// enable, and the person answers its confirmations.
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
