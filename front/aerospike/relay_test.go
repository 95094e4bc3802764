package aerospike

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

// fakePeers is the rest of a cluster, in memory, for tests on a simulated clock. Its front is node 2
// and has no gate. The address of a peer is its id.
type fakePeers struct {
	*Front
	mu      sync.Mutex
	answers map[string]func(command string) string // by address; others refuse connections
	open    map[net.Conn]string
	dials   int
}

// silence is the answer of a peer that is frozen.
const silence = "\x00"

func withPeers(t *testing.T, test func(t *testing.T, p *fakePeers)) {
	synctest.Test(t, func(t *testing.T) {
		p := &fakePeers{answers: map[string]func(string) string{}, open: map[net.Conn]string{}}
		p.Front = &Front{o: Options{NodeID: 2, Address: "2", Peers: func() []Peer { return []Peer{{1, "1"}, {3, "3"}} }}}
		p.relay = relay{connect: p.connect, idle: map[string][]*link{}}
		p.watches = watches{relay: &p.relay, known: map[string]*watch{}}
		p.plans.texts = map[planID]string{}
		defer func() {
			p.watches.close()
			p.relay.close()
			p.requireOpen(t, 0)
		}()
		test(t, p)
	})
}

func (p *fakePeers) connect(_, address string, _ time.Duration) (net.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	answer := p.answers[address]
	if p.dials++; answer == nil {
		return nil, errors.New("connection refused")
	}
	ours, theirs := net.Pipe()
	p.open[theirs] = address
	go func() {
		for body, err := readFrame(theirs); err == nil; body, err = readFrame(theirs) {
			command := strings.TrimSuffix(string(body), "\n")
			if text := answer(command); text != silence {
				_, _ = theirs.Write(asked(command + "\t" + text))
			}
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.open, theirs)
	}()
	return ours, nil
}

// restart ends the connections of a peer, which from now on answers so. With nil it stays dead.
func (p *fakePeers) restart(address string, answer func(command string) string) {
	defer synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answers[address] = answer
	for nc, to := range p.open {
		if to == address {
			nc.Close()
		}
	}
}

func saying(text string) func(string) string { return func(string) string { return text } }

func (p *fakePeers) requireOpen(t *testing.T, want int) (dials int) {
	t.Helper()
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	require.Equal(t, want, len(p.open), "open connections")
	return p.dials
}

// answered returns a link whose answer has been read.
func (p *fakePeers) answered(ctx context.Context, t *testing.T, address string) *link {
	l, err := p.relay.send(ctx, address, asked("status"), time.Now().Add(time.Second))
	require.NoError(t, err)
	_, _, err = l.next(func(int) bool { return true })
	require.NoError(t, err)
	return l
}

func TestLinkIsReusedUntilItHasIdledTooLong(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		p.restart("1", saying("ok"))
		for _, step := range []struct {
			idle  time.Duration
			dials int
		}{{0, 1}, {maxIdleTime - 1, 1}, {maxIdleTime - 1, 1}, {maxIdleTime, 2}} {
			time.Sleep(step.idle)
			p.answered(t.Context(), t, "1").keep()
			require.Equal(t, step.dials, p.requireOpen(t, 1))
		}
	})
}

func TestIdleLinksAreBoundedAndFallTogether(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		p.restart("1", saying("ok"))
		p.restart("3", saying("ok"))
		links := []*link{p.answered(t.Context(), t, "3")}
		for range maxIdleLinks + 5 {
			links = append(links, p.answered(t.Context(), t, "1"))
		}
		for _, l := range links {
			l.keep()
		}
		p.requireOpen(t, 1+maxIdleLinks)
		busy := p.answered(t.Context(), t, "1")
		p.answered(t.Context(), t, "1").drop()
		p.requireOpen(t, 2) // the busy one, and that to the other server
		p.relay.close()
		busy.keep()
		p.requireOpen(t, 0)
	})
}

// A write that met a closed link in the pool, or lost its link to an earlier request, would be in doubt.
func TestContextClosesOnlyTheLinkOfItsRequest(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		p.restart("1", saying("ok"))
		ctx, cancel := context.WithCancel(t.Context())
		early, late := p.answered(ctx, t, "1"), p.answered(ctx, t, "1")
		early.keep()
		cancel()
		p.requireOpen(t, 1)
		late.keep()
		_, err := p.relay.send(ctx, "1", asked("status"), time.Now().Add(time.Second))
		require.ErrorIs(t, err, context.Canceled)
		next := p.answered(t.Context(), t, "1")
		defer next.keep()
		require.Same(t, early, next)
	})
}

// The unread answer would be taken for that of the next request.
func TestLinkWithAnUnreadAnswerIsNotKept(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		for text, want := range map[string]error{silence: os.ErrDeadlineExceeded, strings.Repeat("x", maxAnswer): kv.ErrBusy} {
			p.restart("1", saying(text))
			_, err := p.relay.ask("1", "status", time.Now().Add(time.Second))
			require.ErrorIs(t, err, want)
			p.requireOpen(t, 0)
		}
	})
}

func TestRelayWithTLSSendsNothingInTheClear(t *testing.T) {
	ours, theirs := net.Pipe()
	r := relay{tls: &tls.Config{ServerName: "peer"}, connect: func(string, string, time.Duration) (net.Conn, error) { return ours, nil }}
	first := make([]byte, 2)
	go func() {
		_, _ = io.ReadFull(theirs, first)
		theirs.Close()
	}()
	_, err := r.send(t.Context(), "peer", asked("status"), time.Time{})
	require.Error(t, err, "a failed handshake must count as not sent")
	require.Equal(t, []byte{0x16, 0x03}, first)
}
