package backup

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/arionkv/arion/backup/store"
)

// A scan lists the pages archived since a backup and checks their names for gaps. 64 busy shards write about
// a million pages a day, so a scan can be stopped early and resumed later.

const (
	// A brief scan lists at most briefPages pages per series, and takes at most briefTime in total. briefPages
	// plus the pages within firstLookBack fit in a single S3 response.
	briefPages = 480
	briefTime  = time.Second
)

// Scan holds the options of Table.Scan. The zero value scans all pages archived since the backup.
type Scan struct {
	// UntilMS, if set, is the time after which gaps are ignored.
	UntilMS uint64
	// Brief limits the scan, so that its cost does not depend on the length of the archive. If the limit is
	// reached, the result is marked Unscanned.
	Brief bool
	// Progress, if set, holds the positions at which earlier scans of the same backup stopped. The scan resumes
	// from those positions, and updates them unless Brief is set.
	Progress *ScanProgress
}

// ScanProgress records, for each series, the position up to which no gap was found. It is safe for concurrent
// use, and the zero value is ready to use. Gaps are not recorded, so if a missing page is put back, the next
// scan finds it.
type ScanProgress struct {
	mu      sync.Mutex
	cursors map[Series]cursor
}

// A cursor is the position of a scan within one series.
type cursor struct {
	first, last, end uint64 // versions of the backup, the last page seen, and the head
	pages            int    // number of pages seen
	page             string // name of the last page seen
	stampMS          uint64 // timestamp of a change in or before that page, or 0
}

func (p *ScanProgress) cursorIn(s archived, after uint64) cursor {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.cursors[s.Series]
	if c.pages < briefPages { // rescanning this few pages is cheap
		c = cursor{first: max(after, s.From)}
		c.last = c.first
	}
	c.end = s.Page
	return c
}

func (p *ScanProgress) record(s Series, c cursor) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cursors == nil {
		p.cursors = map[Series]cursor{}
	}
	p.cursors[s] = c
}

// Percent returns the percentage of the versions archived since the backup that have been scanned.
func (p *ScanProgress) Percent() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	var done, total float64
	for _, c := range p.cursors {
		done += float64(c.last - c.first)
		total += float64(max(c.end, c.last) - c.first)
	}
	return int(100 * done / max(total, 1))
}

// seriesScan holds the state and the result of scanning one series.
type seriesScan struct {
	archived
	cursor   cursor
	gap      *gap // directly after the cursor; if set, cursor.stampMS is exact
	finished bool
}

// run scans the series in parallel.
func (o Scan) run(ctx context.Context, at store.Store, all []*seriesScan) error {
	limited := ctx
	if o.Brief {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, briefTime)
		defer cancel()
	}
	for _, s := range all {
		o.record(s)
	}
	return store.Each(ctx, store.Parallel, all, func(_ int, s *seriesScan) error {
		defer o.record(s)
		err := o.advance(limited, at, s)
		if g, ok := errors.AsType[*gap](err); ok && s.cursor.page != "" {
			s.gap, s.finished = g, true
			s.cursor.stampMS, err = lastStamp(ctx, at, s.cursor.page)
			return err
		}
		if err != nil && errors.Is(err, limited.Err()) {
			return ctx.Err()
		}
		return err
	})
}

func (o Scan) record(s *seriesScan) {
	if !o.Brief {
		o.Progress.record(s.Series, s.cursor)
	}
}

// advance scans the archived pages of one series, and moves its cursor forward. The scan can stop once it has
// passed the time UntilMS, but page names contain no timestamps. Each time the number of listed pages doubles,
// advance therefore downloads one page to check its timestamp. As a result, it lists at most twice as many pages
// as a restore would replay.
func (o Scan) advance(ctx context.Context, at store.Store, s *seriesScan) error {
	c := &s.cursor
	pastTarget := func() bool { return o.UntilMS > 0 && c.stampMS > o.UntilMS }
	if pastTarget() {
		s.finished = true
		return nil
	}
	seen, probeAt := 0, briefPages
	for p, err := range s.pages(ctx, at, c.last) {
		if err != nil {
			return err
		}
		c.last, c.page = p.to, p.Name
		c.pages++
		seen++
		if seen%briefPages == 0 {
			o.record(s)
		}
		if seen == probeAt && o.UntilMS > 0 {
			probeAt *= 2
			// the restore may not need the damaged page
			if c.stampMS, err = lastStamp(ctx, at, p.Name); err != nil && !errors.Is(err, ErrDamaged) {
				return err
			}
		}
		if pastTarget() {
			break
		}
		if o.Brief && seen == briefPages {
			return nil
		}
	}
	s.finished = true
	return nil
}
