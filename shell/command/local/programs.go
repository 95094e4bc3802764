package local

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"github.com/arionkv/arion/shell/cli"
)

type runFunc = func(context.Context, *cli.Run) error

// onOwnMachine guards a command that uses files or programs. In a remote session those would be a server's.
func onOwnMachine(run runFunc) runFunc {
	return func(ctx context.Context, c *cli.Run) error {
		if c.Session.Allow != nil {
			return onlyIn(c, "in a shell on your own machine")
		}
		return run(ctx, c)
	}
}

// atPrompt guards a command that also needs a person at a terminal.
func atPrompt(run runFunc) runFunc {
	return onOwnMachine(func(ctx context.Context, c *cli.Run) error {
		if c.Session.Prompt == nil {
			return onlyIn(c, "at the interactive prompt")
		}
		return run(ctx, c)
	})
}

func onlyIn(c *cli.Run, place string) error {
	return &cli.Refusal{Code: "NOT_ALLOWED", What: c.Verb + " works only " + place, Try: "start a shell with arion shell"}
}

// expandHome replaces the ~ of a path that begins with ~/ by the user's home directory.
func expandHome(path string) string {
	home, err := os.UserHomeDir()
	if err != nil || !strings.HasPrefix(path, "~/") {
		return path
	}
	return home + path[len("~"):]
}

// runProgram runs a command line from the user's environment on the terminal. It takes no context, because Ctrl-C is
// meant for that program.
func runProgram(line string, stdin io.Reader, args ...string) error {
	script := `trap : INT; ` + line + ` "$@"` // without the trap, sh could end before the program
	cmd := exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...)
	if runtime.GOOS == "windows" {
		cmd = exec.Command("cmd", append([]string{"/c", line}, args...)...)
	}
	cmd.Stdin = stdin
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", line, err)
	}
	return nil
}
