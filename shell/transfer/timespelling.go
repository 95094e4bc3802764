package transfer

import (
	"bytes"
	"fmt"
	"regexp"

	"github.com/arionkv/arion/kv/setting"
)

// Queries compare times as texts, and the clients write them as sortableTime. A time in another spelling is stored
// faithfully, but does not equal the same time from a client. That involves no guess, so it gets a notice, which
// unlike a warning does not stop a strict import.

const isoTimePattern = `\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d([.,]\d+)?)? ?(Z|UTC|[-+]\d\d(:?\d\d)?)?`

var (
	isoTimeCell   = regexp.MustCompile(`^"?` + isoTimePattern + `"?$`)
	isoTimeString = regexp.MustCompile(`"` + isoTimePattern + `"`)
	clientTime    = regexp.MustCompile(`T\d\d:\d\d:\d\d\.\d{9}Z"?$`)
)

// nestedTimeRows is the number of rows whose objects and arrays are searched for times.
const nestedTimeRows = 100

// noteTimes examines a cell of a document whose type is not given.
func (m *mapper) noteTimes(r *row, c *cell) {
	if c.timeNoted || m.Types.allText || m.Model != setting.ModelRecords {
		return
	}
	c.timeChecks++
	const problem = "are not spelled as the clients spell times, so comparisons with a client's time can miss records"
	mayBeTime := len(c.text) <= longestShaped && bytes.IndexByte(c.text, ':') > 0 // spares most cells the pattern
	if mayBeTime && isoTimeCell.Match(c.text) && !clientTime.Match(c.text) {
		c.timeNoted = true
		m.notices.add(0, fmt.Sprintf("the times in the column %.60q %s; --types %s converts them, and %s keeps them",
			c.name, problem, m.Types.wordWith(c.name, typeTime), m.Types.wordWith(c.name, typeText)))
	} else if r.json && c.timeChecks <= nestedTimeRows && hasNestedTime(c.text) {
		c.timeNoted = true
		m.notices.add(0, fmt.Sprintf("the times within the column %.60q %s; --types converts only whole columns, "+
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

// NoticesOf returns what r has stored faithfully so far, but in a form that may surprise.
func NoticesOf(r Reader) []string {
	if t := asTextReader(r); t != nil {
		return t.notices.list()
	}
	return nil
}
