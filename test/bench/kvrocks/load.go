//go:build linux

package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// load is calls of Redis's protocol on uniformly chosen records.
type load struct {
	name               string
	set                bool
	connections, depth int // depth is the calls in flight on each connection
	// once writes each record one time. Any other load lasts for length.
	once   bool
	length time.Duration
	// rate is calls a second, whose latency counts from when they were due. With 0 they go at full speed.
	rate float64
	// burst calls of a connection are due at the same time. 0 stands for 1.
	burst int
}

// outcome is what a load has measured.
type outcome struct {
	name    string
	began   time.Time
	seconds float64
	failed  int64
	failure string        // the reply to the first call that has failed
	cpu     time.Duration // of the servers

	mu        sync.Mutex
	latency   *hdrhistogram.Histogram   // microseconds
	bySeconds []*hdrhistogram.Histogram // the same for each second
}

const longestMicros = int64(10 * time.Minute / time.Microsecond)

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, longestMicros, 2) }

// add counts calls that have been answered now, and that were due at the given times.
func (o *outcome) add(now time.Time, due []time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	second := int(now.Sub(o.began) / time.Second)
	for len(o.bySeconds) <= second {
		o.bySeconds = append(o.bySeconds, newHistogram())
	}
	for _, at := range due {
		_ = o.bySeconds[second].RecordValue(min(max(now.Sub(at).Microseconds(), 1), longestMicros)) // clamped, so it cannot fail
	}
}

// fail counts calls that have failed.
func (o *outcome) fail(calls int64, firstReply string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failed, o.failure = o.failed+calls, cmp.Or(o.failure, firstReply)
}

func (o *outcome) end(now time.Time) {
	o.seconds, o.latency = now.Sub(o.began).Seconds(), newHistogram()
	for _, h := range o.bySeconds {
		o.latency.Merge(h)
	}
}

func (o *outcome) rate() float64 { return float64(o.latency.TotalCount()) / o.seconds }

// worstRate is the least rate of any so many whole seconds in a row.
func (o *outcome) worstRate(seconds int) float64 {
	worst, sum := o.rate(), int64(0)
	whole := o.bySeconds[:min(int(o.seconds), len(o.bySeconds))]
	for i, h := range whole {
		if sum += h.TotalCount(); i >= seconds {
			sum -= whole[i-seconds].TotalCount()
		}
		if i >= seconds-1 {
			worst = min(worst, float64(sum)/float64(seconds))
		}
	}
	return worst
}

// noise is what values are cut from. It is random and larger than any block, so compression gains nothing.
var noise = sync.OnceValue(func() []byte {
	b := make([]byte, 16<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b) // it never fails
	return b
})

// run drives the load at a server that has the records of c.
func (l load) run(ctx context.Context, addr string, c benchCase) (*outcome, error) {
	o, errs := &outcome{name: l.name, began: time.Now()}, make([]error, l.connections)
	var wg sync.WaitGroup
	for i := range l.connections {
		caller := &caller{load: l, benchCase: c, number: i, outcome: o}
		wg.Go(func() { errs[i] = caller.run(ctx, addr) })
	}
	wg.Wait()
	o.end(time.Now())
	return o, errors.Join(ctx.Err(), errors.Join(errs...))
}

// caller is one connection of a load.
type caller struct {
	load
	benchCase
	number  int
	outcome *outcome
	sent    int
}

// run takes every reply that has come, and then sends as many calls as are due and allowed.
func (c *caller) run(ctx context.Context, addr string) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	in := bufio.NewReaderSize(conn, 64<<10)
	var out []byte
	var waiting, answered []time.Time
	for {
		now := time.Now()
		due, more := c.next(now)
		for out = out[:0]; more && len(waiting) < c.depth && !due.After(now); due, more = c.next(now) {
			out, waiting = c.appendCall(out), append(waiting, due)
		}
		switch {
		case len(out) > 0:
			if _, err := conn.Write(out); err != nil {
				return err
			}
		case len(waiting) == 0 && !more:
			return nil
		case len(waiting) == 0:
			time.Sleep(due.Sub(now))
			continue
		}
		answered = answered[:0]
		for first := true; len(waiting) > 0 && (first || in.Buffered() > 0); first, waiting = false, waiting[1:] {
			switch failure, err := readReply(in); {
			case err != nil:
				return err
			case failure == "":
				answered = append(answered, waiting[0])
			default:
				c.outcome.fail(1, failure)
			}
		}
		c.outcome.add(time.Now(), answered)
	}
}

// position numbers the next call among those of all connections.
func (c *caller) position() int { return c.sent*c.connections + c.number }

// next returns when the next call is due, if there is one.
func (c *caller) next(now time.Time) (due time.Time, more bool) {
	if c.once {
		return now, c.position() < c.records
	}
	if due = now; c.rate > 0 {
		burst := max(c.burst, 1)
		before := (c.sent/burst*c.connections + c.number) * burst
		due = c.outcome.began.Add(time.Duration(float64(before) / c.rate * float64(time.Second)))
	}
	return due, due.Sub(c.outcome.began) < c.length
}

func (c *caller) appendCall(out []byte) []byte {
	const prefix, digits = "$18\r\nkey:", 14
	record := c.position()
	if c.sent++; !c.once {
		record = rand.IntN(c.records)
	}
	command := "*2\r\n$3\r\nGET\r\n"
	if c.set {
		command = "*3\r\n$3\r\nSET\r\n"
	}
	// The digits go backwards, so that a load is not in the order of its keys.
	out = append(append(out, command...), prefix...)
	for range digits {
		out, record = append(out, byte('0'+record%10)), record/10
	}
	if out = append(out, "\r\n"...); !c.set {
		return out
	}
	value := noise()[rand.IntN(len(noise())-c.valueBytes):][:c.valueBytes]
	out = append(strconv.AppendInt(append(out, '$'), int64(len(value)), 10), "\r\n"...)
	return append(append(out, value...), "\r\n"...)
}

// readReply returns the text of an error or says that the record is missing. For a success or a value it returns "".
func readReply(in *bufio.Reader) (failure string, _ error) {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return "", err
	}
	switch line[0] {
	case '+':
		return "", nil
	case '-':
		return string(bytes.TrimSpace(line)), nil
	case '$':
		n, err := strconv.Atoi(string(line[1:max(1, len(line)-2)]))
		if err != nil || n < 0 {
			return "no such record", err
		}
		_, err = in.Discard(n + 2)
		return "", err
	}
	return "", fmt.Errorf("unexpected reply %q", line)
}
