package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// safeguards are the flags that, like filterFlags, keep a command from changing some or all records.
var safeguards = []string{
	"dry_run", "compare_only", "limit", "keep_permanent", "keep_later_writes",
	"table", "partition", "hash_key", "where", "if", "from", "to", "below", "before", "start_inclusive", "cursor",
}

// checkMissingValues looks for one of the verb's flags where another expects its value. The parser would take
// the last word of "--arg $UNSET --dry-run" or "--arg $UNSET --limit=1" as the value, and the command would change more
// than was meant. It fails at a safeguard, and warns of any other flag, which may be meant as data. Only verbs with a
// dry run are checked.
//
// It sets no flag, but it overwrites the positional arguments, so call it before parsing.
func checkMissingValues(flags *pflag.FlagSet, args []string) (warnings []string, _ error) {
	if flags.Lookup("dry_run") == nil {
		return nil, nil
	}
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		err := flags.ParseAll(args[i:i+1], func(*pflag.Flag, string) error { return nil })
		required, takesNext := errors.AsType[*pflag.ValueRequiredError](err)
		if !takesNext {
			continue
		}
		i++
		name := longFlagName(args[i])
		if flags.Lookup(name) == nil {
			continue
		}
		taker := required.GetFlag().Name
		next, _, _ := strings.Cut(args[i], "=") // its own value may be a secret
		if slices.Contains(safeguards, name) || filterFlags.MatchString(name) {
			return nil, fmt.Errorf("--%s has no value before %s; to pass a flag as the value, write --%[1]s=%[2]s",
				taker, next)
		}
		warnings = append(warnings, fmt.Sprintf("--%s takes %s as its value", taker, next))
	}
	return warnings, nil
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
