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

// onOwnMachine wraps a command that uses local files or programs, and rejects it in a remote session, where
// it would access a server's files.
func onOwnMachine(run runFunc) runFunc {
	return func(ctx context.Context, c *cli.Run) error {
		if c.Session.Allow != nil {
			return onlyIn(c, "in a shell on your own machine")
		}
		return run(ctx, c)
	}
}

// atPrompt is like onOwnMachine, but also requires an interactive terminal.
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

// expandHome replaces the ~ in a leading ~/ with the user's home directory.
func expandHome(path string) string {
	home, err := os.UserHomeDir()
	if err != nil || !strings.HasPrefix(path, "~/") {
		return path
	}
	return home + path[len("~"):]
}

// runProgram runs an external program on the terminal. The program's command line comes from an environment
// variable such as EDITOR. There is no context parameter, because the program should handle Ctrl-C itself
// instead of being killed by a cancelled context.
func runProgram(line string, stdin io.Reader, args ...string) error {
	script := `trap : INT; ` + line + ` "$@"` // without the trap, Ctrl-C could make sh exit before the program does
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
