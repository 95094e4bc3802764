package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// In "--arg $UNSET --limit=1" or "--table $UNSET --ctx=trial", the parser would take the second flag as the value of
// the first, and the command would change other records than were meant. So a flag is no value, unless it is quoted or
// follows an equals sign. This file has that rule, for the flags of verbs and for those of the program.

// AwaitsValue returns the flag that takes the word after this one as its value, or nil.
// It sets no flag, but it overwrites the positional arguments, so call it before parsing.
func AwaitsValue(flags *pflag.FlagSet, word string) *pflag.Flag {
	err := flags.ParseAll([]string{word}, func(*pflag.Flag, string) error { return nil })
	if required, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		return required.GetFlag()
	}
	return nil
}

// FlagIn returns the flag that a word such as --name, --name=value or -n spells, or nil.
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

// MissingValue is the error for a flag that is followed by a word that spells another.
func MissingValue(taker *pflag.Flag, word string) error {
	next, _, _ := strings.Cut(word, "=") // its own value may be a secret
	return fmt.Errorf("--%s has no value before %s; to pass a flag as the value, write --%[1]s=%[2]s", taker.Name, next)
}

// checkMissingValues applies the rule to a verb. Scripts also pass such words as data, so it only warns where that
// does no harm, and in verbs without a dry run.
func checkMissingValues(flags *pflag.FlagSet, args []string) (warnings []string, _ error) {
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		taker := AwaitsValue(flags, args[i])
		if taker == nil {
			continue
		}
		i++
		lost := FlagIn(flags, args[i])
		switch {
		case lost == nil, taker.Name == "sort" && len(args[i]) == 2: // --sort -n names a column
		case flags.Lookup("dry_run") == nil, isHarmlessToLose(lost, args[i]):
			next, _, _ := strings.Cut(args[i], "=")
			warnings = append(warnings, fmt.Sprintf("--%s takes %s as its value", taker.Name, next))
		default:
			return nil, MissingValue(taker, args[i])
		}
	}
	return warnings, nil
}

// isHarmlessToLose reports whether a command changes nothing more without a flag. That holds for consents, and for
// the common flags other than --table. A letter that needs a value, as in --suffix -v, would leave a stray word.
func isHarmlessToLose(f *pflag.Flag, word string) bool {
	isCommon := slices.ContainsFunc(commonFlags, func(common sharedFlag) bool { return common.name == f.Name })
	leavesValue := len(word) == 2 && f.NoOptDefVal == "" && word != "-h"
	return slices.Contains(consentFlags, f.Name) || (isCommon && f.Name != "table") || leavesValue
}
