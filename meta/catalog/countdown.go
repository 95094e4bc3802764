package catalog

// maxCountSec bounds what one command counts: whatever went wrong with the time of its proposer, a dropped table is not
// gone at once.
const maxCountSec = 120

// PurgeTables takes running time of the leading meta server off what dropped tables have left, and forgets those that have
// nothing left. No wall clock has a say in it: one that leaps would destroy what an operator may still want back.
// Result.Value counts the tables forgotten.
type PurgeTables struct {
	NowUnixSec int64 // for the time that is shown
	Passed     []Passed
}

// Passed is the time since a table was counted last.
type Passed struct {
	TableID int32
	Sec     int64
}

func (*PurgeTables) kind() kind { return kindPurgeTables }

func (c *PurgeTables) put(e *encoder) {
	e.int(c.NowUnixSec)
	e.uint(uint64(len(c.Passed)))
	for _, p := range c.Passed {
		e.int(int64(p.TableID))
		e.int(p.Sec)
	}
}

func (c *PurgeTables) get(d *decoder) {
	c.NowUnixSec = d.Int()
	for n := d.Count(2); n > 0 && d.OK(); n-- {
		c.Passed = append(c.Passed, Passed{d.int32(), d.Int()})
	}
}

func (c *PurgeTables) apply(s *State) Result {
	var purged int64
	for _, p := range c.Passed {
		t := s.Table(p.TableID)
		if t == nil || t.Status != StatusDropped {
			continue
		}
		t = s.editTable(t.ID)
		t.LeftSec -= min(max(p.Sec, 0), maxCountSec)
		if t.LeftSec <= 0 {
			s.purge(t)
			purged++
			continue
		}
		if expire := c.NowUnixSec + t.LeftSec; max(expire-t.ExpireUnixSec, t.ExpireUnixSec-expire) > maxCountSec {
			t.ExpireUnixSec = expire // the metas were away, or a clock was wrong
		}
	}
	return Result{Value: purged}
}
