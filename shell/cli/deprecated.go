package cli

import (
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/render"
)

// ColumnsWithFormer is columns for a result whose rows end with the values of former members. Only formats
// that name their members show those, since an added column would shift what others read by position.
func (i *Invocation) ColumnsWithFormer(former []string, names ...string) {
	if f := i.Session.Printer.Format; f == render.JSON || f == render.JSONL || f == render.YAML {
		i.Columns(slices.Concat(names, former)...)
		return
	}
	i.Columns(names...)
	i.Result = firstColumns{i.Result, len(names)}
}

// firstColumns is a result that drops the values after the first n of each row.
type firstColumns struct {
	render.Result
	n int
}

func (r firstColumns) Row(values ...any) error { return r.Result.Row(values[:r.n]...) }

// KeepImportFlag returns the words of a command line, in which --literal marks the words behind it as
// data. For import it is also a deprecated flag. It is taken as that, and spelt so that it no longer
// looks like the marker, unless the name of the file is all that follows.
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
