package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

// inputVerbs returns the commands that read commands from a file, an editor or the history.
func inputVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "source <file>", Short: "run the commands in a file in this session, stopping at the first error",
			Example: "source setup.arion\nsource report.arion -o csv", Min: 1, Max: 1, Run: onOwnMachine(runSource),
			Flags: func(f *pflag.FlagSet) { f.String("encoding", "", "encoding of the file; default: detected") },
		}, {
			Use: "edit [file]", Short: "open the last command or a file in $EDITOR, and place the edited text at the prompt",
			Example: "edit\nedit report.arion", Max: 1, Run: atPrompt(runEdit), Related: []string{"history", "source"},
		}, {
			Use:     "history [count]",
			Short:   "list the most recent commands typed at the prompt; count defaults to 20, and 0 lists all",
			Example: "history\nhistory 0 --like select", Max: 1, Run: atPrompt(runHistory),
		},
	}
}

// runSource runs a script in the current session, and uses the script's exit status as the command's exit
// status. The commands in the script print their own errors.
func runSource(ctx context.Context, c *cli.Run) error {
	s := c.Session
	if s.Source == nil {
		return cli.Usagef("source works only inside a shell session; use arion shell -f " + cli.AsWord(c.Text(0)))
	}
	err := c.RefuseFlags("must be given on the individual commands in the file", "like", "sort", "columns")
	if err != nil {
		return err
	}
	c.TableInUse() // --table applies to the whole file
	before := *s.Printer
	c.Exit, err = s.Source(ctx, expandHome(c.Text(0)), c.FlagText("encoding"))
	// This printer is discarded when the command returns, so carry over any output settings that the script has
	// changed.
	if s.Printer.Format != before.Format {
		s.NextFormat = s.Printer.Format
	}
	if s.Printer.Bytes != before.Bytes {
		s.NextBytes = &s.Printer.Bytes
	}
	if err != nil || c.Exit != cli.ExitOK {
		return err
	}
	return c.Done(render.Summary{Local: true})
}

// runEdit opens an editor and places the edited text at the prompt. It does not run the text, so that
// quitting the editor does not repeat the last command.
func runEdit(_ context.Context, c *cli.Run) error {
	path := expandHome(c.Optional(0, ""))
	if path == "" {
		draft, err := os.CreateTemp("", "*.arion")
		if err != nil {
			return err
		}
		path = draft.Name()
		defer func() { _ = os.Remove(path) }() // the editor may have removed it already
		_, err = draft.WriteString(lastCommand(c.Session.Prompt.History()) + "\n")
		if err := errors.Join(err, draft.Close()); err != nil {
			return err
		}
	}
	if err := runProgram(cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"), "vi"), os.Stdin, path); err != nil {
		return fmt.Errorf("%w; set VISUAL or EDITOR to choose the editor", err)
	}
	text, err := parse.Bytes("file:"+path, nil)
	if err != nil {
		return err
	}
	c.Session.Prompt.Offer(strings.TrimRight(strings.ReplaceAll(string(text), "\r\n", "\n"), "\n"))
	return c.Done(render.Summary{Local: true})
}

// lastCommand returns the most recent history line other than an edit or history command. The line may
// contain a syntax error.
func lastCommand(history []string) string {
	for _, line := range slices.Backward(history) {
		commands, _ := parse.Line(line)
		if len(commands) != 1 || !slices.Contains([]string{"edit", "history"}, cli.Name(parse.Texts(commands[0]))) {
			return line
		}
	}
	return ""
}

func runHistory(_ context.Context, c *cli.Run) error {
	count, err := strconv.Atoi(c.Optional(0, "20"))
	if err != nil || count < 0 {
		return cli.Usagef(cli.Quoted(c.Text(0)) +
			" is not a valid number of commands; to search the history, use history 0 --like TEXT")
	}
	lines := c.Session.Prompt.History()
	c.Session.Printer.Pager = nil // a pager would start at the oldest lines, but the newest matter most
	c.Open(render.Columns("number", "command"), func(_ *render.Printer, row []any) string {
		return fmt.Sprintf("%5d  %s", row[0], strings.ReplaceAll(cli.Multiline(row[1].(string)), "\n", "\n       "))
	})
	for i := max(len(lines)-cmp.Or(count, len(lines)), 0); i < len(lines); i++ {
		c.Row(i+1, lines[i])
	}
	return c.Done(render.Summary{Local: true})
}
