package aerospike

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
)

func sessionWith(budget int64) *session {
	return &session{front: &Front{budget: admission.NewBudget(budget)}, nc: watched{}}
}

func TestRequestsAndAnswersAreCounted(t *testing.T) {
	c := &command{anyCaller: anyCaller{session: sessionWith(1 << 20)}, request: aerospike.Message{OpCount: 60000}, ops: make([]bins.Op, 1)}
	require.EqualValues(t, aerospike.Parameter, c.read(make([]byte, aerospike.DigestLen), nil), "it can never fit")
	c.request.OpCount = 6000
	c.session.front.budget.Add(1 << 20)
	require.EqualValues(t, aerospike.Overload, c.read(make([]byte, aerospike.DigestLen), nil))
	c.session.front.budget.Add(-1 << 20)

	large := kv.Outcome{Operated: &kv.Operated{Results: []bins.Result{{Value: make([]byte, 600<<10)}}}}
	for _, want := range []uint8{aerospike.OK, aerospike.Timeout} {
		c.Written(large)
		m, _, err := aerospike.ParseMessage(c.answer)
		require.NoError(t, err)
		require.Equal(t, want, m.Result)
	}
}

// watched is a connection that tells of writes.
type watched struct {
	net.Conn
	wrote func()
}

func (w watched) Write(b []byte) (int, error)    { w.wrote(); return len(b), nil }
func (watched) SetReadDeadline(time.Time) error  { return nil }
func (watched) SetWriteDeadline(time.Time) error { return nil }

func TestRowsAreCountedUntilTheLastIsSent(t *testing.T) {
	s := sessionWith(1 << 20)
	s.nc = watched{wrote: func() { require.NotZero(t, s.front.budget.Used()) }}
	require.True(t, s.afford(2*frameBytes))
	require.NoError(t, s.sendRows([]*command{{answer: make([]byte, frameBytes)}, {answer: make([]byte, frameBytes)}}))
	require.Zero(t, s.front.budget.Used())
}

func TestSilentConnectionLeavesTheBudgetToOthers(t *testing.T) {
	const request = 600 << 10
	s := sessionWith(1 << 20)
	s.in = bufio.NewReader(bytes.NewReader(make([]byte, request)))
	s.large = admission.Intake{From: source{s}, Budget: s.front.budget}
	_, err := s.large.Next(request)
	require.NoError(t, err)
	require.ErrorIs(t, s.serve(), io.EOF)
	require.Zero(t, s.front.budget.Used())
}

func TestForwardedBatchIsCounted(t *testing.T) {
	leader, follower := pair(t)
	one, _ := follower.detached()
	large := add("s", 1, 1).op(bins.OpWrite, bins.ParticleBytes, "pad", strings.Repeat("x", 100<<10))
	forward := func(m request, free int64) uint8 {
		follower.budget.Add(testBudget - free)
		defer follower.budget.Add(free - testBudget)
		commands := one.parsed(m)
		one.runOne(commands[0])
		return commands[0].result()
	}
	require.Equal(t, aerospike.Overload, forward(large, 100<<10))
	require.Equal(t, aerospike.OK, forward(add("s", 1, 10), 0), "a small one always passes")
	require.Equal(t, aerospike.OK, forward(large, 300<<10))
	require.Equal(t, 11, number(leader.dial("root").call(get("s", 1))))
}

func TestSmallAnswersOfALongBatchDoNotPileUp(t *testing.T) {
	s := sessionWith(1 << 20)
	s.sink = func([]byte) error { return nil }
	for range 10 {
		require.NoError(t, s.sendRows([]*command{{answer: make([]byte, frameBytes/3)}}))
		require.Less(t, len(s.out), frameBytes)
	}
}

func TestRequestIsCountedUntilItsLastPage(t *testing.T) {
	s, c := alone(t)
	c.fill(20) // in both shards, so that there are two pages
	const size = 1 << 20
	alwaysTrue := "\xdc\x80\x01\x10" + strings.Repeat("\xc3", size/filterFactor)
	for name, frame := range map[string][]byte{
		"inflated frame":  deflate(new(scan("s").with(99, strings.Repeat("x", size))).Frame()),
		"compiled filter": new(scan("s").with(aerospike.FieldFilter, alwaysTrue)).Frame(),
	} {
		one, _ := s.detached()
		var counted []bool
		one.nc, one.sink = watched{}, func([]byte) error { counted = append(counted, s.budget.Used() >= size); return nil }
		require.NoError(t, one.answer(aerospike.Type(frame[1]), frame[aerospike.FrameHeaderLen:]))
		assert.Equal(t, []bool{true, true}, counted, name)
	}
}

// Two bytes of a list of partitions, or one of a command in text, become dozens when they are parsed.
func TestListsInRequestsAreBounded(t *testing.T) {
	_, c := alone(t)
	c.expect(aerospike.OK, scan("s"))
	c.expect(aerospike.Parameter, scan("s").with(aerospike.FieldDigests, digestOf("s", 1)), "4097 partitions")
	longest := "status:" + strings.Repeat("x", 1<<20-len("status:"))
	require.Equal(t, "ok", c.ask(longest))
	require.Regexp(t, "^ERROR:4:.*at most", c.ask(longest+"x"))
}

// A short request can read one large bin many times.
func TestReadWithoutMemoryForItsResultsIsBusy(t *testing.T) {
	stored, _, _ := bins.Apply(nil, []bins.Op{{Code: bins.OpWrite, Particle: bins.ParticleBytes, Name: "b", Value: make([]byte, 100<<10)}}, bins.Env{})
	rec := kv.Record{Value: (&row.Row{Generation: 1, Set: []byte("s"), Bins: stored}).AppendTo(nil)}
	s, once := offline(), about("s", 1).flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpRead, 0, "b", "")
	s.front.budget.Add(testBudget)
	reads := s.parsed(once, once.op(bins.OpRead, 0, "b", ""), once.in(aerospike.Txn{ID: 1}))
	reads[0].Found(kv.OK, &rec, 0)
	require.Zero(t, reads[0].result(), "the gate has charged for the record")
	reads[1].Found(kv.OK, &rec, 0)
	require.Equal(t, aerospike.Overload, reads[1].result())
	reads[2].txn.get.Record = rec
	reads[2].Rows(kv.Rows{})
	require.Equal(t, aerospike.Overload, reads[2].result(), "in a transaction it has not")
}
