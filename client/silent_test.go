package client_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/code"
)

// defaultLog receives the output of slog.Default.
type defaultLog struct {
	mu    sync.Mutex
	lines []string
}

func captureDefaultLog(t *testing.T) *defaultLog {
	out, logger := new(defaultLog), slog.Default()
	writer, flags := log.Writer(), log.Flags()
	slog.SetDefault(slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{AddSource: true})))
	t.Cleanup(func() {
		slog.SetDefault(logger)
		log.SetOutput(writer)
		log.SetFlags(flags)
	})
	return out
}

func (l *defaultLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, string(line))
	return len(line), nil
}

func (l *defaultLog) with(text string) (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		if strings.Contains(line, text) {
			lines = append(lines, line)
		}
	}
	return lines
}

// This test runs in real time. The garbage collector reports failures from outside a simulation, so the limit on
// messages per minute would see two different clocks.
func TestUnhandledFailuresOfWritesAreLoggedByDefault(t *testing.T) {
	logged := captureDefaultLog(t)
	fake, tab := setup(t, client.WithTimeouts(client.Timeouts{Read: time.Minute, Write: time.Minute, Meta: time.Minute}))
	ctx, c := background(t), tab.Client()
	for range 100 {
		c.Table("unwritten").SetAsync(ctx, b("h"), nil, nil)
		c.Table("unread").GetAsync(ctx, b("h"), nil)
	}
	require.NoError(t, c.Drain(ctx))

	own := open(t, fake, client.WithLogger(client.SlogLogger(slog.New(slog.DiscardHandler))))
	own.Table("elsewhere").SetAsync(ctx, b("h"), nil, nil)
	require.NoError(t, own.Drain(ctx))

	require.Len(t, logged.with("set unwritten: table not found"), 10)
	require.Contains(t, logged.with("set unwritten")[0], "client/unhandled.go")
	require.Empty(t, logged.with("unread"))
	require.Empty(t, logged.with("elsewhere"))
}

func TestWriteThatCloseInterruptsIsLogged(t *testing.T) {
	logged := captureDefaultLog(t)
	simulate(t, func(t *testing.T, s *sim) {
		s.refuse("INCR", 0, code.Busy)
		s.tab.IncrAsync(t.Context(), b("h"), nil, 1)
		time.Sleep(time.Second)
		require.NoError(t, s.tab.Client().Close())
	})
	require.NotEmpty(t, logged.with("incr temp"))
}

func TestHandlerThatKeepsFailingIsLogged(t *testing.T) {
	logged := captureDefaultLog(t)
	simulate(t, func(t *testing.T, s *sim) {
		require.NoError(t, s.tab.Set(t.Context(), b("h"), nil, nil))
		for group, failures := range map[string]int{"recovers": 1, "stuck": 1000} {
			o := client.ConsumeOptions{Group: group, Start: client.StartOldest}
			err := s.tab.Consume(within(t, time.Minute), o, func(context.Context, client.Change) error {
				failures--
				if failures < 0 {
					return nil
				}
				return fmt.Errorf("%s: %w", group, errApplication)
			})
			require.ErrorIs(t, err, context.DeadlineExceeded)
		}
	})
	require.NotEmpty(t, logged.with("group=stuck"))
	require.Empty(t, logged.with("group=recovers"))
}

func TestArgumentsThatWouldBeIgnoredAreRejected(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		ctx, h := t.Context(), b("h")
		untyped := client.Filter{Pattern: b("p")}
		scan := func(r client.Range, o client.ScanOptions) error { return errOf(s.tab.Scan(h, r, o).Next(ctx)) }
		for i, err := range []error{
			errOf(s.tab.MultiGetRange(ctx, h, client.RangeOptions{Range: client.Range{Filter: untyped}})),
			scan(client.Range{Filter: untyped}, client.ScanOptions{}),
			scan(client.Range{}, client.ScanOptions{SortKeys: untyped}),
			scan(client.Range{}, client.ScanOptions{HashKeys: untyped}),
			errOf(must(s.tab.Scan(h, client.Range{Filter: untyped}, client.ScanOptions{}).Where("a = 1")).Next(ctx)),
			errOf(s.tab.CheckAndSet(ctx, h, client.Check{Operand: b("v")}, client.Put{})),
		} {
			require.ErrorIs(t, err, client.ErrInvalidArgument, i)
		}
		all := client.Range{Filter: client.Filter{Type: client.MatchPrefix}}
		require.NoError(t, errOf(s.tab.MultiGetRange(ctx, h, client.RangeOptions{Range: all})))
	})
}

func TestTTLBeyond68YearsIsReported(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		const year = 365 * 24 * time.Hour
		for _, ttl := range []time.Duration{68 * year, 69 * year, 100 * year} {
			require.NoError(t, s.tab.SetTTL(t.Context(), b("h"), nil, nil, ttl))
			require.InDelta(t, ttl, must(s.tab.TTL(t.Context(), b("h"), nil)), float64(time.Second))
		}
	})
}
