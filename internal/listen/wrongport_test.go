package listen

import (
	"bufio"
	"bytes"
	"compress/zlib"
	"crypto/tls"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
)

func TestTLSClientLearnsThatThePortHasNone(t *testing.T) {
	s, addr := serve(t, Options{Fronts: []Front{echo{"ONE "}}})
	nc := tls.Client(dial(t, addr), &tls.Config{ServerName: "x", MinVersion: tls.VersionTLS13})
	require.ErrorAs(t, nc.HandshakeContext(t.Context()), new(tls.RecordHeaderError))
	require.NoError(t, nc.Close())
	require.Eventually(t, func() bool { return s.refusals(t, noTLS) == 1 }, patience, time.Millisecond)
}

func TestClientsOfOtherPortsAreSentThere(t *testing.T) {
	_, addr := serve(t, Options{Fronts: []Front{echo{"ONE "}}})
	ask := func(request string) io.Reader {
		nc := dial(t, addr)
		t.Cleanup(func() { _ = nc.Close() })
		_, err := io.WriteString(nc, request)
		require.NoError(t, err)
		return nc
	}
	line, err := bufio.NewReader(ask("*1\r\n$4\r\nPING\r\n")).ReadString('\n')
	require.NoError(t, err)
	require.Regexp(t, "^-ERR .* Redis .* replica server", line)

	frames := http2.NewFramer(io.Discard, ask(http2.ClientPreface))
	settings, err := frames.ReadFrame()
	require.NoError(t, err)
	require.Equal(t, http2.FrameSettings, settings.Header().Type)
	next, err := frames.ReadFrame()
	require.NoError(t, err)
	away, ok := next.(*http2.GoAwayFrame)
	require.True(t, ok)
	require.Contains(t, string(away.DebugData()), "replica server")

	advice, _ := misdirected(nil, []byte{2, 1, 0, 0, 0})
	require.Contains(t, advice, "Aerospike")
}

func TestUnsupportedThriftIsNamed(t *testing.T) {
	advice, _ := misdirected(nil, []byte(`[1,"`))
	require.Regexp(t, "JSON .* binary or compact", advice)

	for level := zlib.NoCompression; level <= zlib.BestCompression; level++ {
		var stream bytes.Buffer
		w, err := zlib.NewWriterLevel(&stream, level)
		require.NoError(t, err)
		require.NoError(t, w.Close())
		advice, _ = misdirected(nil, stream.Next(FirstBytes))
		require.Regexp(t, "zlib .* framed or buffered", advice)
	}

	for _, other := range []string{"xadd", "[1,2"} {
		advice, _ = misdirected(nil, []byte(other))
		require.Empty(t, advice, other)
	}
}
