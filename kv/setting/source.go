package setting

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Source is the table of a backup that another one begins with.
type Source struct {
	URL, Backup string
	// UntilMS: changes that were archived since are carried out up to this moment, Unix
	// milliseconds; 0 = none.
	UntilMS uint64
	Table   string
	// SkipBad lets partitions begin empty whose files are missing or damaged, of a backup of
	// Apache Pegasus. Those have no later changes, so that it stands in the place of UntilMS.
	SkipBad bool
}

const skipBad = "skip-bad"

// String is the value of the setting: URL, id of the backup, moment, and name of the table,
// which may have blanks.
func (s Source) String() string {
	if s == (Source{}) {
		return ""
	}
	until := strconv.FormatUint(s.UntilMS, 10)
	if s.SkipBad {
		until = skipBad
	}
	return fmt.Sprintf("%s %s %s %s", escapeBlanks(s.URL), escapeBlanks(s.Backup), until, s.Table)
}

// Blanks separate the parts of a Source, but may also occur in the name of a directory.
var (
	escapeBlanks   = strings.NewReplacer("%", "%25", " ", "%20").Replace
	unescapeBlanks = strings.NewReplacer("%25", "%", "%20", " ").Replace
)

func source(text string) (s Source, err error) {
	if text == "" {
		return s, nil
	}
	parts := strings.SplitN(text, " ", 4)
	if len(parts) != 4 {
		return s, errors.New("not URL, backup, moment and table")
	}
	s = Source{URL: unescapeBlanks(parts[0]), Backup: unescapeBlanks(parts[1]), Table: parts[3], SkipBad: parts[2] == skipBad}
	if !s.SkipBad {
		s.UntilMS, err = strconv.ParseUint(parts[2], 10, 64)
	}
	return s, err
}
