package kerberos

import (
	"bytes"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/kdc"
	"github.com/arionkv/arion/test/skip"
)

var loopback = netip.MustParseAddr("127.0.0.1")

// prove runs an exchange to its end.
func prove(a *Acceptor, c *kdc.Client) (user string, err error) {
	e := a.Begin(loopback)
	for message := c.First; ; {
		challenge, user, err := e.Step(message)
		if err != nil || user != "" {
			return user, err
		}
		message = c.Answer(challenge)
	}
}

func TestTicketsOfARealKDC(t *testing.T) {
	skip.IfShort(t)
	k := kdc.Start(t, "ARION.TEST", "alice/host")
	ticket := k.Ticket("alice/host")
	open := func() *Acceptor {
		a, err := NewAcceptor(k.Keytab(kdc.Service))
		require.NoError(t, err)
		return a
	}
	refused := func(t *testing.T, a *Acceptor, c *kdc.Client, reason string) {
		t.Helper()
		user, err := prove(a, c)
		require.ErrorContains(t, err, reason)
		require.Empty(t, user)
	}

	t.Run("valid once", func(t *testing.T) {
		a := open()
		for _, mutual := range []bool{false, true} {
			c := ticket.Begin(mutual)
			user, err := prove(a, c)
			require.NoError(t, err)
			require.Equal(t, "alice", user)
			refused(t, a, c, "used before")
		}
	})
	t.Run("a mutual exchange cannot be replayed to another server", func(t *testing.T) {
		c, here, there := ticket.Begin(true), open().Begin(loopback), open().Begin(loopback)
		var err error
		for message, step := c.First, 0; step < 3; step++ {
			challenge, _, failed := here.Step(message)
			require.NoError(t, failed)
			if _, _, err = there.Step(message); step < 2 {
				message = c.Answer(challenge)
			}
		}
		require.ErrorContains(t, err, "not signed")
	})
	t.Run("expired", func(t *testing.T) {
		a := open()
		a.now = func() time.Time { return time.Now().Add(25 * time.Hour) }
		refused(t, a, ticket.Begin(false), "expired")
	})
	t.Run("of another KDC with the same names", func(t *testing.T) {
		refused(t, open(), kdc.Start(t, "ARION.TEST", "alice").Ticket("alice").Begin(false), "not valid")
	})
	t.Run("last message", func(t *testing.T) {
		for choice, reason := range map[string]string{
			"\x04\x00\x10\x00": "security layer", "\x01": "security layer", "\x01\x00\x00\x00root": "act as",
			"\x01\x00\x00\x00alice": "", "\x01\x00\x00\x00alice/host": "", "\x01\x00\x00\x00alice/host@ARION.TEST": "",
		} {
			c := ticket.Begin(false)
			if c.Choice = []byte(choice); reason != "" {
				refused(t, open(), c, reason)
				continue
			}
			_, err := prove(open(), c)
			require.NoError(t, err)
		}
	})
	t.Run("cut or changed", func(t *testing.T) {
		a, token := open(), ticket.Begin(false).First
		for n := range token {
			e := a.Begin(loopback)
			_, _, err := e.Step(token[:n])
			require.Error(t, err, "%d bytes", n)
			_, _, err = e.Step(token)
			require.ErrorContains(t, err, "has already finished")
		}
		changed := bytes.Clone(token)
		changed[len(changed)-1] ^= 1
		refused(t, a, &kdc.Client{First: changed}, "not valid")
	})
	t.Run("a new key needs no restart", func(t *testing.T) {
		a := open()
		k.Rekey(kdc.Service)
		for _, held := range []*kdc.Ticket{ticket, k.Ticket("alice/host")} {
			_, err := prove(a, held.Begin(false))
			require.NoError(t, err)
		}
	})
}

func TestBadKeytabIsNamedAndNotQuoted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keytab")
	_, err := NewAcceptor(file)
	require.ErrorIs(t, err, os.ErrNotExist)
	for _, content := range []string{"", "secret", "\x05\x02", "\x05\x02\x00\x00\x01\x00secret"} {
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		_, err = NewAcceptor(file)
		require.EqualError(t, err, file+" is not a keytab, or contains no keys")
	}
}

func TestAuthenticatorIsRememberedForAsLongAsItCouldPass(t *testing.T) {
	var c replayCache
	start := time.Now()
	require.NoError(t, c.use([]byte("first"), start))
	last := start.Add(2 * maxSkew)
	require.NoError(t, c.use([]byte("last of its generation"), last))
	for _, later := range []time.Duration{time.Second, 2 * maxSkew} {
		require.ErrorIs(t, c.use([]byte("last of its generation"), last.Add(later)), errReplay)
	}
	require.NoError(t, c.use([]byte("first"), last.Add(5*maxSkew)), "forgotten")
}

func FuzzStep(f *testing.F) {
	f.Add([]byte("\x60\x0f" + requestHead + "\x6e\x00"))
	f.Add([]byte("\x05\x04\x00\xff\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, token []byte) {
		for _, awaited := range []message{ticketMessage, choiceMessage} {
			e := Exchange{acceptor: &Acceptor{}, awaited: awaited}
			_, user, err := e.Step(token)
			require.Error(t, err)
			require.Empty(t, user)
		}
	})
}
