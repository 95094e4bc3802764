package cert

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const day = 24 * time.Hour

// authority makes one that signs certificates for the test.
func authority(t *testing.T) *Authority {
	dir := filepath.Join(t.TempDir(), "ca")
	require.NoError(t, Init(dir))
	a, err := OpenAuthority(dir)
	require.NoError(t, err)
	return a
}

func issue(t *testing.T, a *Authority, r Request) *Store {
	dir := t.TempDir()
	if r.End.IsZero() {
		r.End = time.Now().Add(100 * day)
	}
	require.NoError(t, a.Issue(dir, r))
	s, err := Open(dir)
	require.NoError(t, err)
	return s
}

// meet connects a client to a server and says whom the server saw, and what each of the
// two thinks. In TLS 1.3 the client learns with its first read that it was refused.
func meet(t *testing.T, server, client *tls.Config) (who Peer, served, dialled error) {
	near, far := net.Pipe()
	defer near.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer far.Close()
		s := tls.Server(far, server)
		if served = s.Handshake(); served == nil {
			who = PeerOf(s)
			_, served = s.Write([]byte("welcome"))
		}
	}()
	c := tls.Client(near, client)
	if dialled = c.Handshake(); dialled == nil {
		_, dialled = io.ReadFull(c, make([]byte, len("welcome")))
	}
	near.Close()
	<-done
	return who, served, dialled
}

func TestWhoIsBelieved(t *testing.T) {
	ours, foreign := authority(t), authority(t)
	node := issue(t, ours, Request{Name: "n1", Node: true})
	other := issue(t, ours, Request{Name: "n2", Node: true})
	ada := issue(t, ours, Request{Name: "ada"})
	stranger := issue(t, foreign, Request{Name: "n2", Node: true})
	// Whoever believes only his own authority would refuse us first.
	trusting := &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{stranger.files.pair}}
	nobody := &tls.Config{InsecureSkipVerify: true}
	old := &tls.Config{InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12}

	for _, tc := range []struct {
		name           string
		server, client *tls.Config
		who            Peer
		refused        bool
	}{
		{"node to node", node.NodeServer(), other.Client(), Peer{"n2", true}, false},
		{"node to the port of all", node.Server(), other.Client(), Peer{"n2", true}, false},
		{"client", node.Server(), ada.Client(), Peer{"ada", false}, false},
		{"without a certificate", node.Server(), nobody, Peer{}, false},
		{"client where only nodes speak", node.NodeServer(), ada.Client(), Peer{}, true},
		{"nobody where only nodes speak", node.NodeServer(), nobody, Peer{}, true},
		{"node of another authority", node.NodeServer(), trusting, Peer{}, true},
		{"the same as a client", node.Server(), trusting, Peer{}, true},
		{"TLS 1.2", node.Server(), old, Peer{}, true},
		{"a client that plays the server", ada.Server(), other.Client(), Peer{}, true},
		{"a server of another authority", stranger.Server(), ada.Client(), Peer{}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			who, served, dialled := meet(t, tc.server, tc.client)
			require.Equal(t, tc.refused, errors.Join(served, dialled) != nil, "%v, %v", served, dialled)
			require.Equal(t, tc.who, who)
		})
	}
}

// A certificate that has ended is refused, and its owner is told before he tries. A new one
// in its place serves without a restart.
func TestEndAndRenewal(t *testing.T) { synctest.Test(t, testEndAndRenewal) }

func testEndAndRenewal(t *testing.T) {
	a := authority(t)
	node := issue(t, a, Request{Name: "n1", Node: true})
	ada := issue(t, a, Request{Name: "ada", End: time.Now().Add(time.Second)})
	require.ErrorContains(t, ada.Trouble(), "renew it")
	require.NoError(t, node.Trouble())
	pair := ada.files.pair
	require.NoError(t, os.Chtimes(filepath.Join(ada.dir, CertFile), time.Time{}, time.Now())) // files go by the real clock, which hardly moves here
	time.Sleep(2 * time.Second)

	_, _, dialled := meet(t, node.Server(), ada.Client())
	require.ErrorContains(t, dialled, "expired at")
	require.ErrorContains(t, dialled, "the local clock shows")
	_, served, _ := meet(t, node.Server(), &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}})
	require.ErrorContains(t, served, "expired")

	require.NoError(t, a.Issue(ada.dir, Request{Name: "ada", End: time.Now().Add(100 * day)}))
	time.Sleep(lookEvery)
	require.NoError(t, ada.Trouble())
	who, served, dialled := meet(t, node.Server(), ada.Client())
	require.NoError(t, errors.Join(served, dialled))
	require.Equal(t, "ada", who.Name)
}

// Files that do not fit together, as while they are replaced, leave the old ones in use.
func TestHalfAChange(t *testing.T) { synctest.Test(t, testHalfAChange) }

func testHalfAChange(t *testing.T) {
	node := issue(t, authority(t), Request{Name: "n1", Node: true})
	require.Len(t, node.GossipKeys(), 1)
	require.NoError(t, os.WriteFile(filepath.Join(node.dir, KeyFile), []byte("half"), 0o600))
	time.Sleep(lookEvery)
	require.ErrorContains(t, node.Trouble(), "the old certificate remains in use")
	require.Equal(t, Peer{"n1", true}, node.Self())
}

func TestAuthorityIsMadeOnce(t *testing.T) {
	a := authority(t)
	require.ErrorContains(t, Init(a.dir), "already contains a certificate authority")
	_, err := OpenAuthority(t.TempDir())
	require.ErrorContains(t, err, "arion cert init")
	for _, name := range []string{"", "../n1", "a b", "-x"} {
		require.ErrorContains(t, a.Issue(t.TempDir(), Request{Name: name, End: time.Now().Add(day)}), "invalid name")
	}
}

// With a NodesFile the name makes a node, and the unit does not.
func TestNodeNames(t *testing.T) {
	a := authority(t)
	open := func(name string, unit bool) *Store {
		dir := issue(t, a, Request{Name: name, Node: unit, End: time.Now().Add(time.Hour)}).dir
		require.NoError(t, os.WriteFile(filepath.Join(dir, NodesFile), []byte("*.db.example\n"), 0o600))
		s, err := Open(dir)
		require.NoError(t, err)
		return s
	}
	server := open("a.db.example", true)
	_, served, dialled := meet(t, server.NodeServer(), open("b.db.example", false).Client())
	require.NoError(t, errors.Join(served, dialled))
	_, served, _ = meet(t, server.NodeServer(), open("web.example", true).Client())
	require.ErrorContains(t, served, NodesFile)
}
