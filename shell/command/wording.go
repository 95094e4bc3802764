package command

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize/english" //nolint:misspell // the module's name
)

// counted returns a number with its noun, as in "1 record" and "2 records".
func counted[N int | int32 | int64 | uint64](n N, noun string) string {
	return fmt.Sprintf("%d %s", n, english.PluralWord(int(min(n, 2)), noun, plurals[noun]))
}

// plurals has the nouns for which package english would choose another form.
var plurals = map[string]string{"index": "indexes"}

// wording chooses the closing line of a command that the Pegasus shell also has. Scripts may match
// that shell's words, so they stay if the command was called by its name there and the output goes
// neither to a terminal nor to the console.
func (i *invocation) wording(plain, pegasus string) string {
	ownName := strings.Contains(i.called, " ") || i.called == "scan"
	if ownName || i.session.Printer.Screen != nil || i.session.Allow != nil {
		return plain
	}
	return pegasus
}
