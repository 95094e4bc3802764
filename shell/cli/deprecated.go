package cli

import (
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/render"
)

// ColumnsWithFormer is like Columns, but adds deprecated columns at the end of each row. The first parameter
// holds the names of the deprecated columns. They appear only in JSON, JSONL and YAML output. In the other
// formats, scripts find columns by position, so an extra column could break a script.
func (i *Invocation) ColumnsWithFormer(former []string, names ...string) {
	if f := i.Session.Printer.Format; f == render.JSON || f == render.JSONL || f == render.YAML {
		i.Columns(slices.Concat(names, former)...)
		return
	}
	i.Columns(names...)
	i.Result = firstColumns{i.Result, len(names)}
}

// firstColumns wraps a result and keeps only the first n values of each row.
type firstColumns struct {
	render.Result
	n int
}

func (r firstColumns) Row(values ...any) error { return r.Result.Row(values[:r.n]...) }

// KeepImportFlag resolves the two meanings of --literal on a command line. Normally, --literal means that the
// remaining arguments are data, but the import command also has a deprecated flag named --literal. In an import
// command, KeepImportFlag rewrites --literal to --literal=true, so that it is parsed as the deprecated flag. It
// makes no change if the only word after --literal is the file name.
func KeepImportFlag(words []string) []string {
	at := slices.Index(words, "--literal")
	v, n := Find(words)
	if at < 0 || v == nil || v.Name() != "import" || slices.Contains(words[:at], "--") {
		return words
	}
	flags := pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
	v.AddFlags(flags)
	flags.ParseErrorsAllowlist.UnknownFlags = true // such as --meta
	if flags.Parse(words[n:at]) == nil && flags.NArg() == 0 && at == len(words)-2 {
		return words
	}
	return slices.Concat(words[:at], []string{"--literal=true"}, words[at+1:])
}
