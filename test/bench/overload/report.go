package overload

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/test/bench/report"
)

// results collects the results of all cases.
type results struct {
	ramps  []*ramp
	others *report.Table
}

func (r *results) add(subject, format string, args ...any) {
	r.others.Addf("%s | %s", subject, fmt.Sprintf(format, args...))
}

func (r *results) print(o options) {
	if len(r.ramps) > 0 {
		fmt.Printf("\nSteps of %v; callers wait %v. Rates are multiples of the capacity.\n", o.step, o.timeout)
		if o.cpu > 0 {
			fmt.Printf("In the cases get/go, range/go and put/go, the replica servers share %g processors.\n", o.cpu)
		}
	}
	steps := report.NewTable("case | step | offered | in time | busy | after | timed out | of those, answered later | not sent | failed | generator's cores")
	summary := report.NewTable(fmt.Sprintf("case | capacity a second | recovery | elections | doctor at ×%g | memory, of %s", factors[peakStep], o.memory))
	for _, ramp := range r.ramps {
		for i := range factors {
			ramp.addStep(steps, i)
		}
		ramp.addSummary(summary)
	}
	fmt.Printf("\n%s\n%s\n%s\n", steps, summary, r.others)
}

func (r *ramp) name() string { return r.kind + "/" + r.protocol }

// multiple turns the calls of so many slots into a multiple of the capacity.
func (r *ramp) multiple(calls, slots int) float64 {
	return float64(calls) / (time.Duration(slots) * slotLength).Seconds() / r.capacity
}

func (r *ramp) addStep(table *report.Table, i int) {
	t, slots := sum(r.step(i)), len(r.step(i))
	of := func(calls int) float64 { return r.multiple(calls, slots) }
	untilBusy := ""
	if t.busy > 0 {
		untilBusy = report.Milliseconds(t.untilBusy / time.Duration(t.busy))
	}
	table.Addf("%s | ×%g | %.2f | %.2f | %.2f | %s | %.2f | %.2f | %.2f | %.2f | %.1f", r.name(), factors[i],
		of(t.offered), of(t.inTime), of(t.busy), untilBusy, of(t.timedOut()), of(t.late), of(t.unsent), of(t.failed), r.cores[i])
}

func (r *ramp) addSummary(table *report.Table) {
	recovered, doctor := "none", "failed"
	if took, ok := recovery(r.step(lastStep)); ok {
		recovered = fmt.Sprintf("%.1f s", took.Seconds())
	}
	if r.doctor > 0 {
		doctor = fmt.Sprintf("%.2f s", r.doctor.Seconds())
	}
	table.Addf("%s | %.0f | %s | %d | %s | %d MB", r.name(), r.capacity, recovered, r.elections, doctor, r.memory>>20)
}
