package main

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/warn"
)

// overrides collects a warning for each global flag that is given more than once with different values. Shell
// commands check their own flags.
type overrides struct {
	values   map[string]string
	warnings []warn.Warning
}

// noteOverrides wraps every single-valued string flag in flags so that conflicting repetitions are recorded.
func (o *overrides) noteOverrides(flags *pflag.FlagSet) {
	if o.values == nil {
		o.values = make(map[string]string)
	}
	flags.VisitAll(func(f *pflag.Flag) {
		switch f.Value.(type) {
		case watchedValue, *scriptLines:
		default:
			if f.Value.Type() == "string" {
				f.Value = watchedValue{f.Value, f.Name, o}
			}
		}
	})
}

type watchedValue struct {
	pflag.Value
	name string
	by   *overrides
}

func (w watchedValue) Set(text string) error {
	warning := cli.Repeated("--" + w.name)
	if first, given := w.by.values[w.name]; given && first != text && !slices.Contains(w.by.warnings, warning) {
		w.by.warnings = append(w.by.warnings, warning)
	}
	w.by.values[w.name] = text
	return w.Value.Set(text)
}

// scriptLines is a repeatable string flag. Each occurrence adds one line.
type scriptLines []string

func (l *scriptLines) Set(text string) error { *l = append(*l, text); return nil }
func (l *scriptLines) String() string        { return strings.Join(*l, "\n") }
func (l *scriptLines) Type() string          { return "string" }
