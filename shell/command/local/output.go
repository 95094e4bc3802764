package local

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// outputVerbs returns the commands that choose how and where results are printed.
func outputVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "output [format]", Short: "set or show the output format of the session",
			Example: "output json\noutput vertical\noutput", Max: 1, Run: runOutput,
			Flags:   func(f *pflag.FlagSet) { f.Bool("toggle", false, "switch back to table if this format is already set") },
			Next:    func([]string) []string { return render.FormatNames() },
			Related: []string{"output_file", "pager"},
		}, {
			Use:     "output_file [file]",
			Short:   "write subsequent results to a file; without an argument, print them to the screen again",
			Example: "output_file tables.csv; table list -o csv\noutput_file", Max: 1, Run: onOwnMachine(runOutputFile),
			Flags:   func(f *pflag.FlagSet) { f.Bool("overwrite", false, "overwrite the file if it exists") },
			Related: []string{"output", "export"},
		}, {
			Use: "pager [on|off]", Short: "set or show whether long results open in $PAGER at the interactive prompt",
			Example: "pager on\npager off", Max: 1, Run: atPrompt(runPager),
			Next:    func([]string) []string { return []string{"on", "off"} },
			Related: []string{"more"},
		},
	}
}

// announce finishes a command that has changed the output settings. It prints text only in an interactive
// session, so that a script's output contains nothing but results.
func announce(c *cli.Run, text string) error {
	if c.Session.Interactive {
		c.Say("%s", text)
		return nil
	}
	return c.Done(render.Summary{Local: true})
}

func runOutput(_ context.Context, c *cli.Run) error {
	current := c.Session.Printer.Format
	if len(c.Args) == 0 {
		return c.Value("output", string(current))
	}
	format, err := render.ParseFormat(c.Text(0))
	if err != nil {
		return cli.Usagef(err.Error() + "; to write to a file, use output_file")
	}
	if c.FlagOn("toggle") && format == current {
		format = render.Table
	}
	c.Session.NextFormat = format
	return announce(c, "the output format is "+string(format))
}

func runOutputFile(_ context.Context, c *cli.Run) error {
	out := &c.Session.Output
	path := expandHome(c.Optional(0, cli.StdStream))
	info, err := os.Stat(path)
	replaces := path != cli.StdStream && err == nil && info.Mode().IsRegular()
	if replaces && !c.FlagOn("overwrite") {
		return cli.Usagef(path + " exists; --overwrite replaces it")
	}
	if former := out.File; former != nil {
		out.File = nil
		if err := former.Close(); err != nil {
			return err
		}
	}
	if path == cli.StdStream {
		return announce(c, "results go to the screen")
	}
	file, err := cli.OpenOutput(path, os.O_CREATE)
	if err != nil {
		return err
	}
	if replaces { // truncate only after locking, so that no other process is writing the file
		if err := file.Truncate(0); err != nil {
			return errors.Join(err, file.Close())
		}
	}
	out.File = file
	return announce(c, "results go to "+path+"; run output_file without an argument to stop")
}

func runPager(_ context.Context, c *cli.Run) error {
	out := &c.Session.Output
	switch {
	case len(c.Args) == 0 && out.Pager == nil:
		return c.Value("pager", "off")
	case len(c.Args) == 0:
		return c.Value("pager", "on")
	case c.Text(0) == "on":
		program := cmp.Or(os.Getenv("PAGER"), "less")
		out.Pager = func(text io.Reader) error { return runProgram(program, text) }
		return announce(c, "long results open in "+program)
	case c.Text(0) == "off":
		out.Pager = nil
		return announce(c, "the pager is off")
	}
	return cli.Usagef(cli.Quoted(c.Text(0)) +
		" is neither on nor off; set the PAGER environment variable to choose the program")
}
