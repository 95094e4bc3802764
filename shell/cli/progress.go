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

// Progress reports the progress of a long operation on standard error. On a terminal it redraws a bar, and
// otherwise it prints a line periodically. It prints nothing with --quiet. It has no goroutine, and draws
// only when it is updated. Updates are safe for concurrent use.
type Progress struct {
	c     *Run
	unit  string
	begin time.Time

	mu      sync.Mutex
	Done    int64   // units completed
	errors  int64   // number of non-fatal errors
	part    float64 // fraction completed, 0 to 1; used if Total is unknown
	Total   int64   // total number of units; 0 if unknown
	shown   time.Time
	drawn   bool
	Resumed int64 // units completed by an earlier run; excluded from the rate
}

// Minimum intervals between updates, on a terminal and otherwise.
const (
	redrawEvery = 200 * time.Millisecond
	lineEvery   = 5 * time.Second
)

// Progress returns a progress reporter. unit names what is being counted, such as "records".
func (c *Run) Progress(unit string) *Progress {
	now := time.Now()
	return &Progress{c: c, unit: unit, begin: now, shown: now}
}

// Set sets the total number of completed units.
func (p *Progress) Set(done int64) { p.update(func() { p.Done = done }) }

// Add adds n completed units and the given number of errors.
func (p *Progress) Add(n, errors int64) { p.update(func() { p.Done += n; p.errors += errors }) }

// SetPart sets the completed fraction, for work whose total is unknown.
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

// End erases the progress bar.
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

// Text returns the progress line for the given elapsed time.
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

// Pace limits the number of records processed per second.
type Pace struct {
	rate   float64 // 0 = no limit
	bucket quota.Bucket
}

// Wait reserves time for n records and returns how long the caller must sleep before it processes them. Each
// batch delays the next one, so the first batch starts immediately. Idle time does not allow a later burst.
func (p *Pace) Wait(n int) time.Duration {
	if p.rate <= 0 {
		return 0
	}
	debt, _ := p.bucket.Take(quota.Cost(float64(n), p.rate), time.Now(), math.MaxInt64)
	return debt
}

// Batch returns the number of records that the rate allows in about 0.1 s, or 0 if there is no limit.
func (p *Pace) Batch() int { return int(min(math.Ceil(p.rate/10), math.MaxInt32)) }

// Pace returns a rate limiter for the value of --rate.
func (c *Run) Pace() Pace {
	rate, _ := c.Flags.GetFloat64("rate") // parsed by pflag
	return Pace{rate: rate}
}
