package transfer

import (
	"bytes"
	"regexp"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/warn"
)

// Queries compare times as strings, and the clients write times in the sortableTime format. A time in another
// format is stored unchanged, but does not equal the same time written by a client. Because the import makes
// no guess here, it gives a notice rather than a warning. Notices do not stop a strict import.

const isoTimePattern = `\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d([.,]\d+)?)? ?(Z|UTC|[-+]\d\d(:?\d\d)?)?`

var (
	isoTimeCell   = regexp.MustCompile(`^"?` + isoTimePattern + `"?$`)
	isoTimeString = regexp.MustCompile(`"` + isoTimePattern + `"`)
	clientTime    = regexp.MustCompile(`T\d\d:\d\d:\d\d\.\d{9}Z"?$`)
)

// nestedTimeRows is the number of rows whose objects and arrays are searched for times.
const nestedTimeRows = 100

// noteTimes adds a notice if a cell with no specified type contains a time that is not in the clients'
// format.
func (m *mapper) noteTimes(r *row, c *cell) {
	if c.timeNoted || m.Types.allText || m.Model != setting.ModelRecords {
		return
	}
	c.timeChecks++
	const problem = "are not in the format that clients write, so comparisons with a client's time can miss records"
	// cheap test that avoids the regular expression for most cells
	mayBeTime := len(c.text) <= longestShaped && bytes.IndexByte(c.text, ':') > 0
	if mayBeTime && isoTimeCell.Match(c.text) && !clientTime.Match(c.text) {
		c.timeNoted = true
		m.notices.add(0, warn.NonstandardTimes.Newf(
			"the times in the column %.60q %s; --types %s converts them, and %s keeps them",
			c.name, problem, m.Types.wordWith(c.name, typeTime), m.Types.wordWith(c.name, typeText)))
	} else if r.json && c.timeChecks <= nestedTimeRows && hasNestedTime(c.text) {
		c.timeNoted = true
		m.notices.add(0, warn.NonstandardTimes.Newf(
			"the times within the column %.60q %s; --types converts only whole columns, "+
				"so write them as 2031-03-25T14:30:00.000000000Z", c.name, problem))
	}
}

func hasNestedTime(value []byte) bool {
	if !bytes.ContainsAny(value[:1], "{[") {
		return false
	}
	found := isoTimeString.Find(value)
	return found != nil && !clientTime.Match(found)
}

// NoticesOf returns notices about data that r has read unchanged, but in a form that may behave unexpectedly.
func NoticesOf(r Reader) []warn.Warning {
	if t := asTextReader(r); t != nil {
		return t.notices.list()
	}
	return nil
}
