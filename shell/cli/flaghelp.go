package cli

import (
	"strings"

	"github.com/spf13/pflag"
)

// FlagsInHelp returns the flags of v as its help lists them: those that it explains, and those that all commands
// have. A flag with two names appears once, under its standard name. The flag sets are only for display.
func (v *Verb) FlagsInHelp() (own, common *pflag.FlagSet) {
	all := pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
	v.AddFlags(all)
	own, common = pflag.NewFlagSet(v.Name(), pflag.ContinueOnError), pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
	own.SortFlags, common.SortFlags = false, false
	all.VisitAll(func(f *pflag.Flag) {
		_, isCommon := f.Annotations[commonMark]
		_, isAlias := f.Annotations[aliasMark]
		switch {
		case isAlias, f.Name == "help", isCommon && v.printsNoRowsFor(f.Name):
		case isCommon:
			common.AddFlag(f)
		default:
			own.AddFlag(flagInHelp(f))
		}
	})
	HideBoolValues(own)
	HideBoolValues(common)
	return own, common
}

func flagInHelp(f *pflag.Flag) *pflag.Flag {
	shown := *f
	if f.Value.Type() == "int" && strings.Contains(f.Usage, "(default ") {
		shown.DefValue = "0" // otherwise pflag would state the default again
	}
	if name := standardName(f); name != "" {
		shown.Name, shown.Usage = name, f.Usage+"; also --"+f.Name
	}
	return &shown
}

// HideBoolValues makes pflag list each Boolean flag as --name, and not as --name[=true|false]. The flags are still
// parsed in the same way.
func HideBoolValues(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = struct{ pflag.Value }{f.Value} // hides the method IsBoolFlag
		}
	})
}
