package changes

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

// scriptedStream stores the messages for which answer returns neither an error nor a duplicate.
type scriptedStream struct {
	jetstream.JetStream
	answer func(line string) (duplicate bool, err error)
	stored []string
}

func (s *scriptedStream) PublishAsync(_ string, line []byte, _ ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	a := fakeAck{ok: make(chan *jetstream.PubAck, 1), err: make(chan error, 1)}
	duplicate, err := s.answer(string(line))
	if err != nil {
		a.err <- err
		return a, nil //nolint:nilerr // the failure arrives through the acknowledgement
	}
	if a.ok <- (&jetstream.PubAck{Duplicate: duplicate}); !duplicate {
		s.stored = append(s.stored, string(line))
	}
	return a, nil
}

// publish sends lines as the changes of the keys that their first letters name; * is a wipe.
func publish(t *testing.T, out *natsSink, lines ...string) error {
	for i, line := range lines {
		c := &client.Change{Kind: client.ChangePut, HashKey: []byte(line[:1]), Value: []byte(line), Version: uint64(i)}
		if line[0] == '*' {
			c.Kind, c.HashKey = client.ChangeWipe, nil
		}
		if err := out.put(t.Context(), c, []byte(line)); err != nil {
			return err
		}
	}
	_, err := out.keep(t.Context())
	return err
}

func TestNATSKeepsTheOrderOfAKeyThroughFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := rand.New(rand.NewPCG(1, 2))
		stream := &scriptedStream{answer: func(string) (bool, error) {
			if r.IntN(5) == 0 {
				return false, jetstream.ErrNoStreamResponse
			}
			return false, nil
		}}
		var lines []string
		for i := range 300 {
			lines = append(lines, fmt.Sprint(string("aabbccddeeff*"[r.IntN(13)]), i))
		}
		require.NoError(t, publish(t, &natsSink{js: stream}, lines...))
		require.NotEqual(t, lines, stream.stored, "other keys do not wait")
		for _, name := range "abcdef" {
			of := func(all []string) (out []string) {
				for _, line := range all {
					if line[0] == byte(name) || line[0] == '*' {
						out = append(out, line)
					}
				}
				return out
			}
			require.Equal(t, of(lines), of(stream.stored))
		}
	})
}

func TestNATSSendsNothingOfAKeyBehindAChangeThatFailed(t *testing.T) {
	stream := &scriptedStream{answer: func(line string) (bool, error) {
		if line == "a1" {
			return false, errors.New("refused")
		}
		return false, nil
	}}
	require.ErrorContains(t, publish(t, &natsSink{js: stream}, "a1", "b1", "a2"), "refused")
	require.Equal(t, []string{"b1"}, stream.stored)
}

// After a restart, the stream may have forgotten the id of a1 and still know that of a2.
func TestNATSStoresANewerValueAgainBehindAnOlderOne(t *testing.T) {
	known := map[string]bool{"a2": true, "b1": true}
	stream := &scriptedStream{answer: func(line string) (bool, error) {
		defer delete(known, line) // the second time it has another id
		return known[line], nil
	}}
	require.NoError(t, publish(t, &natsSink{js: stream}, "a1", "b1", "a2"))
	require.Equal(t, []string{"a1", "a2"}, stream.stored)
}

func TestNATSStopsAtALargeValueOrOmitsIt(t *testing.T) {
	stream := &scriptedStream{answer: func(line string) (bool, error) {
		if len(line) > 500 {
			return false, &jetstream.APIError{Code: 400, ErrorCode: natsTooLarge}
		}
		return false, nil
	}}
	lines := []string{strings.Repeat("a", 1000), "a2"}
	require.ErrorContains(t, publish(t, &natsSink{js: stream}, lines...), `hash key "a"`)
	require.Empty(t, stream.stored)

	require.NoError(t, publish(t, &natsSink{js: stream, omitLarge: true}, lines...))
	require.Len(t, stream.stored, 2)
	var first map[string]any
	require.NoError(t, json.Unmarshal([]byte(stream.stored[0]), &first))
	require.Equal(t, true, first["omitted"])
	require.NotContains(t, first, "value")
}
