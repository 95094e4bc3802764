package catalog

// maxCountSec is the most that one command subtracts from a table's retention time, so that a
// single wrong measurement cannot use up a long one.
const maxCountSec = 120

// PurgeTables counts down the retention time of dropped tables (Table.LeftSec) and purges those
// that reach zero. The meta leader measures elapsed time on its monotonic clock. With a wall-clock
// deadline, a clock that jumps forward would destroy tables that an operator may still want to
// recall. Result.Value is the number of tables purged.
type PurgeTables struct {
	NowUnixSec int64 // for the time that is shown
	Passed     []Passed
}

// Passed is the time since a table was counted last.
type Passed struct {
	TableID int32
	Sec     int64
}

func (c *PurgeTables) fields(f *codec) {
	f.values(&c.NowUnixSec)
	list(f, &c.Passed, 2, func(p *Passed, f *codec) { f.values(&p.TableID, &p.Sec) })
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
