package cli

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/internal/plural"
)

// Progress reports on long work to standard error: a bar that redraws itself on a terminal, and
// otherwise an occasional line. It is silent with --quiet. It has no goroutine and draws only when
// it is updated, which workers may do concurrently.
type Progress struct {
	c     *Run
	unit  string
	begin time.Time

	mu      sync.Mutex
	Done    int64   // of unit
	errors  int64   // that did not end the work
	part    float64 // 0 to 1 when known otherwise than by total
	Total   int64   // of unit; 0 = unknown
	shown   time.Time
	drawn   bool
	Resumed int64 // done before this run: no part of the rate
}

// How often it shows itself.
const (
	redrawEvery = 200 * time.Millisecond
	lineEvery   = 5 * time.Second
)

// Progress starts to report work that is counted in unit.
func (c *Run) Progress(unit string) *Progress {
	now := time.Now()
	return &Progress{c: c, unit: unit, begin: now, shown: now}
}

// Set records how much is done in all.
func (p *Progress) Set(done int64) { p.update(func() { p.Done = done }) }

// Add counts n more as done and errors more as failed.
func (p *Progress) Add(n, errors int64) { p.update(func() { p.Done += n; p.errors += errors }) }

// SetPart records the fraction done, for work without a known total.
func (p *Progress) SetPart(part float64) { p.update(func() { p.part = part }) }

func (p *Progress) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	every := lineEvery
	if p.c.Session.Printer.Terminal {
		every = redrawEvery
	}
	if now := time.Now(); !p.c.Session.Printer.Quiet && now.Sub(p.shown) >= every {
		p.shown = now
		p.draw(now)
	}
}

// End takes the bar away.
func (p *Progress) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.drawn && p.c.Session.Printer.Terminal {
		_, _ = fmt.Fprint(p.c.Session.Printer.Err, "\r\x1b[K")
	}
	p.drawn = false
}

func (p *Progress) draw(now time.Time) {
	p.drawn = true
	text := p.Text(now.Sub(p.begin))
	if p.c.Session.Printer.Terminal {
		_, _ = fmt.Fprint(p.c.Session.Printer.Err, "\r\x1b[K"+text)
		return
	}
	_, _ = fmt.Fprintln(p.c.Session.Printer.Err, text)
}

const barWidth = 20

// Text describes the progress after the time took.
func (p *Progress) Text(took time.Duration) string {
	part := p.part
	if p.Total > 0 {
		part = min(1, float64(p.Done)/float64(p.Total))
	}
	var parts []string
	if part > 0 || p.Total > 0 {
		full := int(part * barWidth)
		parts = append(parts, "["+strings.Repeat("#", full)+strings.Repeat(" ", barWidth-full)+"] "+strconv.Itoa(int(100*part))+" %")
	}
	rate := float64(p.Done-p.Resumed) / max(took.Seconds(), 1e-3)
	parts = append(parts, fmt.Sprintf("%d %s", p.Done, p.unit), fmt.Sprintf("%.0f/s", rate))
	if part > 0 && part < 1 {
		parts = append(parts, "ETA "+time.Duration(float64(took)*(1-part)/part).Round(time.Second).String())
	}
	return strings.Join(append(parts, plural.Count(p.errors, "error")), ", ")
}

// Pace holds work down to a number of records a second.
type Pace struct {
	rate   float64 // 0 = no limit
	bucket quota.Bucket
}

// Wait reserves time for n records and returns how long the caller must sleep before it processes
// them. Each batch delays the next one, so the first starts at once. Idle time earns no credit for
// a later burst.
func (p *Pace) Wait(n int) time.Duration {
	if p.rate <= 0 {
		return 0
	}
	debt, _ := p.bucket.Take(quota.Cost(float64(n), p.rate), time.Now(), math.MaxInt64)
	return debt
}

// Batch returns the number of records that take about a tenth of a second, or 0 without a limit.
func (p *Pace) Batch() int { return int(min(math.Ceil(p.rate/10), math.MaxInt32)) }

// Pace is that of --rate.
func (c *Run) Pace() Pace {
	rate, _ := c.Flags.GetFloat64("rate") // parsed by pflag
	return Pace{rate: rate}
}
