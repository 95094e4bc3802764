package duplicate

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
)

// afreshAdvice returns the commands that copy the table afresh. It offers both directions, because the destination is
// the live table if the sender is a standby, or has returned after a failover.
func (s *sending) afreshAdvice() string {
	here, there := word(s.tableName()), word(s.To.Table)
	which := fmt.Sprintf("%s --to %s --as %s", here, word(strings.Join(s.To.Metas, ",")), there)
	add, empty := "dup add "+which, "`table drop "+there+"`"
	if s.To.ToPegasus() {
		add += fmt.Sprint(" --pegasus_id ", s.To.PegasusID)
		empty = "Pegasus's commands to drop and create the table"
	}
	for _, flag := range [][2]string{
		{"certs", s.To.Certs}, {"name", s.To.Name}, {"xdr_filter", base64.StdEncoding.EncodeToString(s.To.Filter)},
	} {
		if flag[1] != "" {
			add += " --" + flag[0] + " " + word(flag[1])
		}
	}
	return fmt.Sprintf("copy the table afresh: if this table has the writes that you need, run `dup rm %s` here, %s "+
		"in the other cluster, and `%s` here; if the other table has them, run `table drop %s` here, and dup add in "+
		"the other cluster, after dup rm if it already duplicates to this table", which, empty, add, here)
}

var plainWord = regexp.MustCompile(`^[\w.,:/=+-]+$`)

// word quotes text for a command line, if necessary.
func word(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
