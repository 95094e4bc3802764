package aerospike

import (
	"bufio"
	"bytes"
	"compress/zlib"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestBrokenFramesEndTheConnection(t *testing.T) {
	s, good := alone(t)
	plain := new(add("s", 1, 1)).Frame()
	claiming := func(size int) []byte {
		return framed(aerospike.TypeCompressed, append([]byte(u64(size)), deflate(plain)[16:]...))
	}
	for name, b := range map[string][]byte{
		"unknown type":          {2, 9, 0, 0, 0, 0, 0, 0},
		"endless body":          {2, 3, 0, 0, 0xff, 0xff, 0xff, 0xff},
		"message cut short":     framed(aerospike.TypeMessage, plain[8:len(plain)-1]),
		"bytes behind it":       framed(aerospike.TypeMessage, slices.Concat(plain[8:], []byte{0})),
		"missing row":           new(batch().with(aerospike.FieldBatch, "\x00\x00\x00\x01\x00")).Frame(),
		"short admin message":   framed(aerospike.TypeAdmin, []byte{0}),
		"no length":             framed(aerospike.TypeCompressed, []byte{0}),
		"no zlib":               framed(aerospike.TypeCompressed, []byte(u64(100)+"text")),
		"compressed twice":      deflate(deflate(plain)),
		"shorter than claimed":  claiming(len(plain) + 1),
		"longer than claimed":   claiming(len(plain) - 1),
		"shorter than a header": claiming(3),
		"beyond the budget":     claiming(2 * testBudget),
		"beyond all sizes":      claiming(-1),
	} {
		s.dial("root").requireClosedBy(b, name)
	}
	s.dial("").requireClosedBy(claiming(auth.StrangerBytes+1), "a stranger's")
	s.dial("").requireClosedBy([]byte{2, 3, 0, 0, 0, 2, 0, 0}, "a stranger's")
	good.expect(aerospike.NotFound, get("s", 1))
	require.Zero(t, good.exchange(claiming(len(plain)))[resultAt])
}

func (c *client) requireClosedBy(b []byte, name string) {
	c.t.Helper()
	c.ask("status")
	_, err := c.Write(b)
	require.NoError(c.t, err)
	_, err = readFrame(c)
	require.ErrorIs(c.t, err, io.EOF, name)
}

func TestPipelinedRequestsAroundTheSizeOfTheBuffer(t *testing.T) {
	_, c := alone(t)
	padded := func(n int) []byte {
		return new(add("s", 1, 1).op(bins.OpWrite, bins.ParticleBytes, "pad", strings.Repeat("x", n))).Frame()
	}
	fits := inBytes - len(padded(0))
	for piece := range slices.Chunk(slices.Concat(padded(1), padded(fits), padded(fits+1), padded(fits-1), padded(3*fits), padded(2)), 1001) {
		_, err := c.Write(piece)
		require.NoError(t, err)
	}
	for range 6 {
		require.Zero(t, c.exchange(nil)[resultAt])
	}
	require.Equal(t, map[string]string{"n": u64(6), "pad": "xx"}, binsOf(c.call(get("s", 1))))
}

func TestCompressionIsAskedForByEachRequest(t *testing.T) {
	_, follower := pair(t)
	c := follower.dial("root")
	c.expect(aerospike.OK, add("s", 1, 1).op(bins.OpWrite, bins.ParticleBytes, "pad", strings.Repeat("x", 1000)))
	small := c.exchange(new(get("s", 1).flags(aerospike.Info1Compress, 0, 0, 0)).Frame())
	z, err := zlib.NewReader(bytes.NewReader(small[8:]))
	require.NoError(t, err)
	inner, err := readFrame(z)
	require.NoError(t, err)
	require.Equal(t, c.exchange(new(get("s", 1)).Frame()), inner)
}

func TestStopAnswersARequestThatWaitsForALeader(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{Follows: true})
	theirs, ours := net.Pipe()
	one := newSession(s.Front, ours, nil)
	one.who = auth.Server
	go one.Run()
	_, err := theirs.Write(new(get("s", 1)).Frame())
	require.NoError(t, err)
	s.Await("the request", func() bool { return one.Resting() == 0 })
	one.Stop()
	rest, err := io.ReadAll(theirs)
	require.NoError(t, err)
	require.Equal(t, (&aerospike.Message{Result: aerospike.Timeout}).Frame(), rest)
}

// Bytes of sound requests are changed at random.
func TestDamagedRequests(t *testing.T) {
	skip.IfShort(t)
	s, _ := alone(t)
	s.createIndex()
	random, few := rand.New(rand.NewPCG(3, 4)), "\x00\x00\xff\x0f"
	for _, m := range []request{
		add("s", 1, 1).below(9), get("s", 1).in(aerospike.Txn{ID: 1}), openMonitor(1, 1), batch(add("s", 1, 1), get("s", 1).below(3)),
		scan("s").below(3).with(aerospike.FieldPartitions, few), between(0, 9).with(aerospike.FieldPartitions, few),
	} {
		for range 300 {
			body := m.Frame()[aerospike.FrameHeaderLen:]
			body[random.IntN(len(body))] ^= 1 << random.IntN(8)
			one := &session{front: s.Front, who: auth.Server, sink: func([]byte) error { return nil }}
			one.stopping.Store(true) // waits for no namespace to appear
			if one.message(body) == nil {
				require.NotEmpty(t, one.out, "no answer to %x", body)
			}
			one.settle()
		}
	}
}

// piped runs a session for a test on a simulated clock. It can answer what needs no gate, such as
// emptyBatch. ended waits for its end, and returns how long that took.
func piped(t *testing.T, who *auth.Caller) (s *session, c *client, ended func() time.Duration) {
	theirs, ours := net.Pipe()
	s = offline()
	rules := new(acl.Rules)
	s.front.o.Guard = auth.NewGuard(true, func() *acl.Rules { return rules })
	s.nc, s.who, s.in = ours, who, bufio.NewReaderSize(ours, inBytes)
	s.large = admission.Intake{From: source{s}, Budget: s.front.budget}
	var running sync.WaitGroup
	running.Go(s.Run)
	t.Cleanup(func() { theirs.Close() })
	return s, &client{t: t, Conn: theirs}, func() time.Duration {
		began := time.Now()
		running.Wait()
		require.Zero(t, s.front.budget.Used())
		return time.Since(began)
	}
}

// emptyBatch is a frame with a body of the given size.
func emptyBatch(size int) []byte {
	return new(batch().with(99, strings.Repeat("x", size-aerospike.MessageHeaderLen-len(batch().with(99, "").Fields)))).Frame()
}

func TestStalledClientsAreDropped(t *testing.T) {
	for name, tc := range map[string]struct {
		who  *auth.Caller
		sent []byte
		want time.Duration
	}{
		"half a small frame":    {auth.Server, emptyBatch(100)[:50], moveTimeout},
		"half a large frame":    {auth.Server, emptyBatch(2 * inBytes)[:50], moveTimeout},
		"takes no answer":       {auth.Server, emptyBatch(100), moveTimeout},
		"stranger, small frame": {gatetest.User(""), emptyBatch(100)[:50], auth.StrangerTimeout},
		"stranger, large frame": {gatetest.User(""), emptyBatch(auth.StrangerBytes)[:50], auth.StrangerTimeout},
		"stranger, too large":   {gatetest.User(""), emptyBatch(auth.StrangerBytes + 1)[:50], 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, c, ended := piped(t, tc.who)
			_, err := c.Write(tc.sent)
			require.NoError(t, err)
			assert.Equal(t, tc.want, ended(), name)
		})
	}
}

// Clients keep idle connections without limit, and do not repeat a write that fails on one.
func TestNoDeadlineOutlivesItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, c, ended := piped(t, auth.Server)
		for _, size := range []int{100, 2 * inBytes, 100} {
			_, err := c.Write(emptyBatch(size)[:50])
			require.NoError(t, err)
			time.Sleep(moveTimeout - 1)
			require.Zero(t, s.Resting(), "the port may close resting connections")
			require.Equal(t, aerospike.Parameter, c.exchange(emptyBatch(size)[50:])[resultAt])
			time.Sleep(100 * time.Hour)
			require.Equal(t, 100*time.Hour, s.Resting())
		}
		s.Stop()
		require.Zero(t, ended())
	})
}

func TestClientMayHangUpAtAnyByte(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		frames := slices.Concat(deflate(emptyBatch(1<<16)), emptyBatch(50), emptyBatch(2 * inBytes)[:20])
		for n := range frames {
			_, c, ended := piped(t, auth.Server)
			go func() { _, _ = io.Copy(io.Discard, c) }()
			_, err := c.Write(frames[:n+1])
			synctest.Wait()
			require.NoError(t, errors.Join(err, c.Close()))
			require.Zero(t, ended())
		}
	})
}

func TestPanicEndsOnlyItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c, ended := piped(t, auth.Server)
		_, err := c.Write(deflate(new(get("s", 1)).Frame())) // there is no gate
		require.NoError(t, err)
		_, err = readFrame(c)
		require.ErrorIs(t, err, io.EOF)
		require.Zero(t, ended())
	})
}
