package aerospike

import (
	"bytes"
	"compress/zlib"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/gatetest"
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

// Bytes of sound requests are changed at random. Goroutines other than the session's run parts of
// them, and there a panic ends the process.
func TestDamagedRequests(t *testing.T) {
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
