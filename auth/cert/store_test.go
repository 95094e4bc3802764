package cert

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func writeFile(t *testing.T, dir, name, text string) {
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

func readFile(t *testing.T, dir, name string) string {
	b, err := os.ReadFile(filepath.Join(dir, name))
	require.NoError(t, err)
	return string(b)
}

// chain is what a peer shows in a handshake.
func chain(stores ...*Store) (cs tls.ConnectionState) {
	for _, s := range stores {
		cs.PeerCertificates = append(cs.PeerCertificates, s.current().pair.Leaf)
	}
	return cs
}

// Clients send their password to whoever passes this.
func TestWhoPassesForAServer(t *testing.T) {
	a, other := authority(t), authority(t)
	node, user := issue(t, a, Request{Name: "n1", Node: true}), issue(t, a, Request{Name: "ada"})
	pair := user.current().pair
	signedByUser := issue(t, &Authority{dir: a.dir, cert: pair.Leaf, key: pair.PrivateKey}, Request{Name: "n1", Node: true})
	foreign := chain(issue(t, other, Request{Name: "n1", Node: true}))
	foreign.PeerCertificates = append(foreign.PeerCertificates, other.cert)

	believing, err := Believe(filepath.Join(a.dir, AuthorityFile))
	require.NoError(t, err)
	for _, client := range []*tls.Config{believing, user.Client()} {
		require.NoError(t, client.VerifyConnection(chain(node)))
		require.Error(t, client.VerifyConnection(chain(user, node)), "a node's certificate behind one's own")
		require.Error(t, client.VerifyConnection(chain(signedByUser, user)), "a user as an authority")
		require.Error(t, client.VerifyConnection(foreign), "an authority that comes along")
	}
	_, err = Believe(filepath.Join(a.dir, AuthorityKeyFile))
	require.ErrorContains(t, err, "contains no certificate")
}

func TestAuthorityIsReplacedWithoutARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, next := authority(t), authority(t)
		node := Request{Name: "n", Node: true}
		s, ofOld, ofNext := issue(t, old, node), chain(issue(t, old, node)), chain(issue(t, next, node))
		client := s.Client()
		believes := func(authorities string) []bool {
			writeFile(t, s.dir, AuthorityFile, authorities)
			time.Sleep(lookEvery)
			return []bool{client.VerifyConnection(ofOld) == nil, client.VerifyConnection(ofNext) == nil}
		}
		require.Equal(t, []bool{true, false}, believes("half a file"))
		require.Equal(t, []bool{true, true}, believes(readFile(t, old.dir, AuthorityFile)+readFile(t, next.dir, AuthorityFile)))
		require.Equal(t, []bool{false, true}, believes(readFile(t, next.dir, AuthorityFile)))
	})
}

func TestTroubleEndsWithItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := issue(t, authority(t), Request{Name: "n1", Node: true})
		writeFile(t, s.dir, NodesFile, "[")
		time.Sleep(lookEvery)
		require.ErrorContains(t, s.Trouble(), NodesFile)
		require.NoError(t, os.Remove(filepath.Join(s.dir, NodesFile)))
		time.Sleep(lookEvery)
		require.NoError(t, s.Trouble())
	})
}

func TestOpenNamesTheBadFile(t *testing.T) {
	a := authority(t)
	otherKey := readFile(t, issue(t, a, Request{Name: "other"}).dir, KeyFile)
	for _, c := range [][3]string{
		{AuthorityFile, "", AuthorityFile},
		{KeyFile, otherKey, "does not match"},
		{GossipFile, "c2hvcnQ=", GossipFile},
		{NodesFile, " \n", NodesFile}, // not the same as none: the unit would count again
	} {
		dir := issue(t, a, Request{Name: "n1", Node: true}).dir
		writeFile(t, dir, c[0], c[1])
		_, err := Open(dir)
		require.ErrorContains(t, err, c[2])
	}
}

func TestSecretsStayWithTheirOwners(t *testing.T) {
	a := authority(t)
	node, user := issue(t, a, Request{Name: "n1", Node: true}), issue(t, a, Request{Name: "ada"})
	require.Empty(t, user.GossipKeys())
	for dir, want := range map[string][]string{a.dir: {AuthorityKeyFile, GossipFile}, node.dir: {GossipFile, KeyFile}, user.dir: {KeyFile}} {
		files, err := filepath.Glob(filepath.Join(dir, "*.key*"))
		require.NoError(t, err)
		require.Len(t, files, len(want))
		for _, name := range want {
			info, err := os.Stat(filepath.Join(dir, name))
			require.NoError(t, err)
			require.Zero(t, info.Mode()&0o077, name)
		}
	}
}

func TestDatesAndHostsOfACertificate(t *testing.T) {
	a, now := authority(t), time.Now()
	s := issue(t, a, Request{Name: "n1", Node: true, Hosts: []string{"db.example", "10.0.0.1"}, End: now.AddDate(100, 0, 0)})
	require.Equal(t, a.cert.NotAfter, s.End(), "the warning must come before the authority ends")
	require.NoError(t, s.ValidForServer(now.Add(-clockSlack/2)))
	require.ErrorContains(t, s.ValidForServer(now.Add(-2*clockSlack)), "is not valid before")
	require.ErrorContains(t, s.ValidForServer(s.End().Add(time.Second)), "expired at")
	require.ErrorContains(t, a.Issue(t.TempDir(), Request{Name: "ada", End: now}), "would be in the past")

	leaf := s.current().pair.Leaf
	require.NoError(t, errors.Join(leaf.VerifyHostname("db.example"), leaf.VerifyHostname("10.0.0.1"), leaf.VerifyHostname("n1")))
	require.NotEqual(t, a.cert.SerialNumber, leaf.SerialNumber)
}

// The three steps are those of docs/operating/security.md.
func TestGossipKeyIsReplacedWithoutARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := issue(t, authority(t), Request{Name: "n1", Node: true})
		old, next := s.GossipKeys()[0], bytes.Repeat([]byte{7}, GossipKeyLen)
		for _, keys := range [][][]byte{{old, next}, {next, old}, {next}} {
			text := ""
			for _, k := range keys {
				text += base64.StdEncoding.EncodeToString(k) + "\r\n"
			}
			writeFile(t, s.dir, GossipFile, text)
			require.NoError(t, os.Chtimes(filepath.Join(s.dir, GossipFile), time.Time{}, time.Now())) // the size may be the same
			time.Sleep(lookEvery)
			require.Equal(t, keys, s.GossipKeys())
		}
	})
}

func TestWarningComesThirtyDaysBeforeClientsRefuseAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := authority(t)
		server, client := issue(t, a, Request{Name: "n1", Node: true, End: time.Now().Add(30 * day)}), issue(t, a, Request{Name: "ada"})
		require.NoError(t, server.Trouble())
		time.Sleep(time.Second)
		require.ErrorContains(t, server.Trouble(), "renew it")
		require.NoError(t, client.Client().VerifyConnection(chain(server)))
		time.Sleep(30 * day)
		require.ErrorContains(t, client.Client().VerifyConnection(chain(server)), "expired")
	})
}

// Go's clients fill the cache when they read a ticket.
func TestNoSessionOutlivesItsCertificate(t *testing.T) {
	s := issue(t, authority(t), Request{Name: "n1", Node: true})
	for _, server := range []*tls.Config{s.Server(), s.NodeServer()} {
		client := s.Client()
		client.ServerName, client.ClientSessionCache = "n1", tls.NewLRUClientSessionCache(1)
		_, served, dialled := meet(t, server, client)
		require.NoError(t, errors.Join(served, dialled))
		_, resumable := client.ClientSessionCache.Get("n1")
		require.False(t, resumable)
	}
}
