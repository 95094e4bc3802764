package gate

import (
	"errors"
	"time"

	"github.com/arionkv/arion/internal/overload"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/diskread"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/read"
)

// scheduled adapts a Pass to the diskread.Owner interface.
type scheduled Pass

func (s *scheduled) Shard() *read.Reader      { return s.replica.Reads }
func (s *scheduled) Start(now time.Time) bool { return (*Pass)(s).start(now) }
func (s *scheduled) Run()                     { (*Pass)(s).read() }
func (s *scheduled) Reject(err error)         { (*Pass)(s).refuse(err) }

func (s *scheduled) Answer(now time.Time) {
	p := (*Pass)(s)
	defer panics.Contain("read", p.abort)
	p.found(p.status, &p.record, p.readSec, now)
}

func (s *scheduled) Kind() diskread.Kind {
	switch {
	case s.Op.Point():
		return diskread.Get
	case s.Op == load.GetScanner || s.Op == load.Scan:
		return diskread.Scan
	case s.Brief:
		return diskread.BriefQuery
	}
	return diskread.Query
}

func (s *scheduled) Terms() (int32, overload.Ticket, time.Time) {
	p := (*Pass)(s)
	return p.table.ID, p.ticket(), p.queuedAt()
}

func (s *scheduled) HasNeighbour() bool {
	return s.gate.windows.of(s.gate.host, s.table.ID, s.begin) != nil
}

func (s *scheduled) LookUp(fetched bool) (found bool, miss error) {
	p := (*Pass)(s)
	defer panics.Contain("read", p.abort)
	_, large := p.replica.Reads.Large()
	if large && !fetched { // the records' size was not known when the read was queued
		p.caller.Queue(p.onTask)
		return false, nil
	}
	if large || !p.Op.Point() || p.caller.Overdrawn() {
		p.read()
		return false, nil
	}
	v := p.view()
	eng, err := p.replica.Acquire()
	if err != nil {
		p.refuse(kv.ErrUnknown) // the replica has just been closed
		return false, nil
	}
	defer eng.Release()
	v.Engine, p.readSec = p.disk.Source(v.Checked(eng.Engine), p.Repeatable), v.NowSec
	p.buf, p.status, err = p.replica.Reads.Get(v, p.key, p.buf[:0], &p.record)
	if errors.Is(err, engine.ErrNotInMemory) {
		return false, err
	}
	return !p.unreadable(err), nil
}
