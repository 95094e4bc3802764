package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"
)

// In "--arg $UNSET --limit=1" or "--table $UNSET --ctx=trial", the parser would take the second flag as the
// value of the first, and the command could change the wrong records. A word that is a flag is therefore not
// accepted as a value, unless it is quoted or follows an equals sign. This file implements that rule for the
// flags of verbs and of the program.

// AwaitsValue returns the flag named by the given word if that flag takes the next word as its value, and nil
// otherwise. It does not set any flag, but it overwrites the flag set's positional arguments, so call it before
// parsing.
func AwaitsValue(flags *pflag.FlagSet, word string) *pflag.Flag {
	err := flags.ParseAll([]string{word}, func(*pflag.Flag, string) error { return nil })
	if required, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		return required.GetFlag()
	}
	return nil
}

// FlagIn returns the flag named by a word such as --name, --name=value or -n, or nil if there is none.
func FlagIn(flags *pflag.FlagSet, word string) *pflag.Flag {
	name, _, _ := strings.Cut(word, "=")
	switch {
	case strings.HasPrefix(name, "--"):
		return flags.Lookup(name[2:])
	case len(name) == 2 && name[0] == '-':
		return flags.ShorthandLookup(name[1:])
	}
	return nil
}

// MissingValue returns the error for a flag (taker) that needs a value but is followed by another flag (word).
func MissingValue(taker *pflag.Flag, word string) error {
	next, _, _ := strings.Cut(word, "=") // omit the second flag's value, which may be a secret
	return fmt.Errorf(
		"--%s requires a value, but is followed by the flag %s; to pass a flag as the value, write --%[1]s=%[2]s",
		taker.Name,
		next,
	)
}

// checkMissingValues returns an error if the parser would consume a flag as the value of the preceding flag.
func checkMissingValues(flags *pflag.FlagSet, args []string) error {
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		taker := AwaitsValue(flags, args[i])
		if taker == nil {
			continue
		}
		i++
		namesColumn := taker.Name == "sort" && len(args[i]) == 2 // as in --sort -n
		if FlagIn(flags, args[i]) != nil && !namesColumn {
			return MissingValue(taker, args[i])
		}
	}
	return nil
}
