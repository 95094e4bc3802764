package aerospike

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/route"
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
		p.ask = p.askDirectly
		p.catalog.Fetch = func() ([]*route.Description, error) { return nil, nil }
		p.watches = watches{connect: p.connect, known: map[string]*watch{}}
		p.plans.texts = map[planID]string{}
		defer func() {
			p.watches.close()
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

// askDirectly stands in for the gate.
func (p *fakePeers) askDirectly(address, command string, until time.Time) (string, error) {
	p.mu.Lock()
	answer := p.answers[address]
	p.mu.Unlock()
	if answer == nil {
		return "", kv.ErrNotLeader
	}
	if text := answer(command); text != silence {
		return text, nil
	}
	time.Sleep(time.Until(until))
	return "", kv.ErrTimeout
}

func TestWatchWithTLSSendsNothingInTheClear(t *testing.T) {
	ours, theirs := net.Pipe()
	w := watches{tls: &tls.Config{ServerName: "peer"}, connect: func(string, string, time.Duration) (net.Conn, error) { return ours, nil }}
	first := make([]byte, 2)
	go func() {
		_, _ = io.ReadFull(theirs, first)
		_ = theirs.Close()
	}()
	_, err := w.hello("peer")
	require.Error(t, err)
	require.Equal(t, []byte{0x16, 0x03}, first)
}
