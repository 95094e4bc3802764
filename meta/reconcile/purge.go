package reconcile

import (
	"time"

	"github.com/arionkv/arion/meta/catalog"
)

// countEvery is how often running time is taken off what dropped tables have left. What a leader had not counted yet when
// it went is not counted at all.
const countEvery = time.Minute

// countDown plans the purge of dropped tables: an entry each minute, or when one of them has nothing left.
//
// The countdown pauses while any replica server is down or refuses the catalog (see obeyed), so a
// table can outlive its retention time.
func (p *Plan) countDown(s *catalog.State, v View, in Input) {
	if in.Refused || !obeyed(s, v) {
		return
	}
	c, due := &catalog.PurgeTables{NowUnixSec: in.NowUnixSec}, false
	for _, t := range s.Tables() {
		if t.Status != catalog.StatusDropped {
			continue
		}
		sec := int64(in.Dropped(t.ID) / time.Second)
		due = due || sec >= min(t.LeftSec, int64(countEvery/time.Second))
		c.Passed = append(c.Passed, catalog.Passed{TableID: t.ID, Sec: sec})
	}
	if due {
		p.command(c)
	}
}

// obeyed reports whether all replica servers have accepted this catalog from this leader. One that has not may know of a
// later catalog, in which the table was recalled: then this one is an older copy, and must not decide that data goes.
func obeyed(s *catalog.State, v View) bool {
	for _, n := range s.Nodes() {
		if n.State != catalog.NodeReplaced && (v.KnownVersion(n.ID) == 0 || !v.Alive(n.ID)) {
			return false
		}
	}
	return true
}

// rememberDropped dates the dropped tables by this leader's running time.
func (l *Loop) rememberDropped(s *catalog.State, now time.Time) {
	for _, t := range s.Tables() {
		if _, known := l.dropped[t.ID]; !known && t.Status == catalog.StatusDropped {
			l.dropped[t.ID] = now
		}
	}
	for id := range l.dropped {
		if t := s.Table(id); t == nil || t.Status != catalog.StatusDropped {
			delete(l.dropped, id)
		}
	}
}

// counted marks the time in c as spent. It is called before c is proposed: if the proposal fails
// the tables are kept a little longer, but no time is ever subtracted twice.
func (l *Loop) counted(c *catalog.PurgeTables) {
	for _, p := range c.Passed {
		l.dropped[p.TableID] = l.dropped[p.TableID].Add(time.Duration(p.Sec) * time.Second)
	}
}
