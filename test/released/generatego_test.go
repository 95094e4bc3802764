package released

import (
	"fmt"
	"strings"
)

// This file generates programs for the Go client; goprogram_test.go explains their notation.
//
// Their results must not depend on the order in which goroutines run. So each call of a statement has a table and a
// latency of its own, and no two events of a statement are due at the same moment.

var (
	goReads  = strings.Fields("Get Get Get GetMissing Exist TTL MultiGet SortKeyCount")
	goWrites = strings.Fields("Set Del Incr Incr IncrText CheckAndSet Update Txn Transaction")
	// These take several requests.
	goOperations = strings.Fields(`BatchGet BatchSet Scan QueryCount DelRange Transact DeleteWhere UpdateWhere
		UpdateWhereStopped`)

	steadyFaults = strings.Fields("ok ok ok ok ok busy busy denied unknown")
	// These touch other calls, or end them at the same moment.
	loneFaults = strings.Fields("busyOnce unknownOnce diskFull silent lost cut moved")
)

func goCase(r dice, _ string) (c generatedCase) {
	for range 3 {
		s := goStatement{dice: r, writes: pick(r, 0, 30, 60)}
		c.commands = append(c.commands, s.draw())
	}
	return c
}

// goStatement draws one statement.
type goStatement struct {
	dice
	writes int // percent of the calls
}

func (s goStatement) draw() string {
	context := pick(s.dice, "Background", "Background", "Background", s.timed("CancelAfter"), s.timed("Deadline"))
	form := func(name string, args ...string) string {
		return expression(name, append([]string{context}, args...)...)
	}
	switch choice := s.IntN(24); {
	case choice < 3:
		return form("Call", s.loneCall())
	case choice < 6:
		return form("WaitForCall", s.loneCall())
	case choice < 10:
		return form(pick(s.dice, "Wait", "Wait", "Result", "Drain"), s.chain(3))
	case choice < 12:
		context = "Background"
		return form(pick(s.dice, "Cancel", "Abandon"), s.chain(3), s.moment())
	case choice < 13:
		context = s.timed(pick(s.dice, "CancelAfter", "CancelAfter", "Deadline"))
		return form("WaitForEach", s.function(), s.function(), s.function())
	case choice < 14:
		context = "Background"
		return form("Wait", expression("AddTimeout", s.chain(3), s.moment()))
	case choice < 15:
		return form("Wait", expression("Gather", s.chain(1), s.chain(1)))
	}
	context = "Background" // its end would fail all members at once, and any of them could be the first
	if s.percent(55) {
		gathering := pick(s.dice, "GatherValues", "GatherValues", "GatherValues", "GatherFirst")
		return form(pick(s.dice, "Wait", "Wait", "Drain"), expression(gathering, s.chain(1), s.chain(1), s.chain(1)))
	}
	switch s.IntN(5) {
	case 0:
		return form("Wait", expression("RetryErrback", s.page(), s.call()))
	case 1:
		return form("Result", s.page())
	case 2:
		return form(pick(s.dice, "Outcomes", "OutcomesLater"), s.page(), s.call())
	}
	return form(pick(s.dice, "Wait", "Wait", "Drain"), expression(pick(s.dice, "Wrap", "WrapInOwnType"), s.page()))
}

// page draws a gathering that usually fails while one member still has a step to come.
func (s goStatement) page() string {
	return expression("GatherValues", s.callOf(goReads, []string{"busy"}), expression("Chain", s.call(), s.call()))
}

func expression(name string, args ...string) string {
	return name + "(" + strings.Join(args, ", ") + ")"
}

// moment is odd, so it lies between two ticks of the client's timers.
func (s goStatement) moment() string { return fmt.Sprint(1 + 2*s.IntN(40)) }

func (s goStatement) timed(name string) string { return expression(name, s.moment()) }

func (s goStatement) callOf(names, faults []string) string {
	return expression(pick(s.dice, names...), pick(s.dice, faults...), fmt.Sprint(4*(1+s.IntN(10))))
}

func (s goStatement) call() string {
	if s.percent(s.writes) {
		return s.callOf(goWrites, steadyFaults)
	}
	return s.callOf(goReads, steadyFaults)
}

func (s goStatement) loneCall() string {
	if s.percent(40) {
		return s.callOf(goOperations, steadyFaults)
	}
	return s.callOf(pick(s.dice, goReads, goWrites), pick(s.dice, steadyFaults, loneFaults))
}

func (s goStatement) function() string {
	first := s.call()
	if s.percent(s.writes / 2) {
		first = s.callOf([]string{"SetEnvs"}, []string{"ok"})
	}
	return expression("Async", first, pick(s.dice, s.call(), "Sleep(400)", "Sleep(400)"))
}

func (s goStatement) chain(maxSteps int) string {
	chain := pick(s.dice, s.call(), s.call(), s.call(), s.function())
	for range min(maxSteps, s.IntN(4)) {
		if s.percent(70) {
			chain = expression(pick(s.dice, "Chain", "Chain", "ThenAsync", "ChainErrback"), chain, s.call())
		} else {
			chain = expression(pick(s.dice, "Recover", "Wrap", "Reject"), chain)
		}
	}
	return chain
}
