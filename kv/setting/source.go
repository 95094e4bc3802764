package setting

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Source names the table in a backup from which a table is restored. The meta server stores it in
// the setting RestoredFrom, and each replica fetches its own files by it.
type Source struct {
	URL, Backup string
	// UntilMS is the target of a point-in-time restore, in Unix milliseconds: archived changes are
	// replayed up to it. Zero restores the backup alone.
	UntilMS uint64
	Table   string
	// SkipBad leaves a partition empty if its files are missing or damaged. It is for backups of
	// Apache Pegasus, which have no archived changes, so it takes the place of UntilMS in the text.
	SkipBad bool
	// Whole marks a restore at release level 1 or later. It keeps transactions whole if the backup has
	// a cut, and gives the table versions of its own. HorizonMS, which is not before UntilMS, says how
	// far all replicas read the archive to learn which transactions are complete.
	Whole     bool
	HorizonMS uint64
	// AwaitRepeats is the option of txn.Tracker. It is stored, since replicas of earlier releases would decide otherwise.
	AwaitRepeats bool
	// Level is the release level at which a Whole restore was ordered, as release.Named gives it. All replicas replay as
	// that level does.
	Level int32
	// Expiries, unless it is zero, changes the expiries of the restored records. It requires Whole.
	Expiries RestoredExpiries
}

// RestoredExpiries shifts or clears the expiry of each record that was visible at the restored moment.
type RestoredExpiries struct {
	MomentMS uint64 // in Unix milliseconds
	ShiftSec uint32 // 0 clears the expiries
}

const skipBad, awaitRepeats, atLevel, withExpiries = "skip-bad", "/repeats", "/level-", "/expiry-"

// String is the value of the setting: URL, id of the backup, moment, and name of the table,
// which may have blanks.
func (s Source) String() string {
	if s == (Source{}) {
		return ""
	}
	until := strconv.FormatUint(s.UntilMS, 10)
	if s.SkipBad {
		until = skipBad
	} else if s.Whole {
		until += "/" + strconv.FormatUint(s.HorizonMS, 10)
		if s.AwaitRepeats {
			until += awaitRepeats
		}
		if s.Level > 0 {
			until += atLevel + strconv.Itoa(int(s.Level))
		}
		if e := s.Expiries; e != (RestoredExpiries{}) {
			until += fmt.Sprintf("%s%d-%d", withExpiries, e.MomentMS, e.ShiftSec)
		}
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
		return s, errors.New("expected four fields: URL, backup, time and table")
	}
	s = Source{URL: unescapeBlanks(parts[0]), Backup: unescapeBlanks(parts[1]), Table: parts[3], SkipBad: parts[2] == skipBad}
	if s.SkipBad {
		return s, nil
	}
	until, horizon, whole := strings.Cut(parts[2], "/")
	if s.UntilMS, err = strconv.ParseUint(until, 10, 64); err == nil && whole {
		s.Whole = true
		err = s.parseHorizon(horizon)
	}
	return s, err
}

// parseHorizon reads the horizon with its suffixes.
func (s *Source) parseHorizon(text string) (err error) {
	text, expiries, changed := strings.Cut(text, withExpiries)
	if changed {
		moment, shift, _ := strings.Cut(expiries, "-")
		ms, badMoment := strconv.ParseUint(moment, 10, 48)
		sec, badShift := strconv.ParseUint(shift, 10, 32)
		if badMoment != nil || badShift != nil || ms == 0 {
			return fmt.Errorf("expected %sMOMENT-SECONDS", withExpiries)
		}
		s.Expiries = RestoredExpiries{MomentMS: ms, ShiftSec: uint32(sec)}
	}
	text, number, named := strings.Cut(text, atLevel)
	if named {
		level, err := strconv.ParseUint(number, 10, 8)
		if err != nil {
			return err
		}
		s.Level = int32(level)
	}
	text, s.AwaitRepeats = strings.CutSuffix(text, awaitRepeats)
	s.HorizonMS, err = strconv.ParseUint(text, 10, 64)
	return err
}
