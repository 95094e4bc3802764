package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"
)

// checkMissingValues fails if one of the verb's flags stands where another expects its value. The parser would take
// the last word of "--arg $UNSET --dry-run" or "--arg $UNSET --limit=1" as the value, and the command would change more
// than was meant. Only verbs with a dry run are checked, so that the others accept any word as data.
//
// It sets no flag, but it overwrites the positional arguments, so call it before parsing.
func checkMissingValues(flags *pflag.FlagSet, args []string) error {
	if flags.Lookup("dry_run") == nil {
		return nil
	}
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		err := flags.ParseAll(args[i:i+1], func(*pflag.Flag, string) error { return nil })
		required, takesNext := errors.AsType[*pflag.ValueRequiredError](err)
		if !takesNext {
			continue
		}
		i++
		if flags.Lookup(longFlagName(args[i])) != nil {
			next, _, _ := strings.Cut(args[i], "=") // its own value may be a secret
			return fmt.Errorf("--%s has no value before %s; to pass a flag as the value, write --%[1]s=%[2]s",
				required.GetFlag().Name, next)
		}
	}
	return nil
}

// IsDryRunFlag reports whether a word is a spelling of --dry-run.
func IsDryRunFlag(word string) bool { return longFlagName(word) == "dry_run" }

// longFlagName returns the normalised name in a word of the form --name or --name=value, and "" for any other word.
func longFlagName(word string) string {
	text, isFlag := strings.CutPrefix(word, "--")
	if !isFlag {
		return ""
	}
	name, _, _ := strings.Cut(text, "=")
	return string(underscores(nil, name))
}
