package rpc

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// guardedRig asks for rights. It holds gets, and echoes a call that viewers may make.
type guardedRig struct {
	*rig
	rules atomic.Pointer[acl.Rules]
	token string // of a viewer
	tls   *tls.Config
}

const rpcHeld, rpcForViewers = frame.RPCGet, frame.RPCQueryDiskInfo

func newGuardedRig(t *testing.T) *guardedRig {
	donor := httptest.NewTLSServer(nil) // has a certificate for tests
	defer donor.Close()
	token, hash, err := secrets.NewToken()
	require.NoError(t, err)
	r := &guardedRig{token: token, tls: &tls.Config{InsecureSkipVerify: true}}
	r.rules.Store(&acl.Rules{Users: map[string]acl.User{"ada": {Tokens: []string{hash}, Grants: []acl.Granted{{Role: "viewer", Tables: "*"}}}}})
	r.rig = newRig(t, func(o *Options) {
		o.Guard, o.TLS = auth.NewGuard(true, r.rules.Load), &tls.Config{Certificates: donor.TLS.Certificates}
		o.Mux.Handle(rpcForViewers, echo)
		o.Mux.Handle(rpcHeld, o.Mux.handlers[rpcHold])
	})
	return r
}

func (r *guardedRig) dialTLS(t *testing.T) *peer { return &peer{tls.Client(r.dial(t).Conn, r.tls), t} }

// outcome makes a call and gives the code of its frame.
func (p *peer) outcome(name string, arg frame.Message) string {
	p.send(request(name, 1, arg))
	b := make([]byte, 1024)
	_, err := io.ReadFull(p, b[:4])
	require.NoError(p.t, err)
	b = b[:binary.BigEndian.Uint32(b)]
	_, err = io.ReadFull(p, b[4:])
	require.NoError(p.t, err)
	r, err := frame.SplitReply(b)
	require.NoError(p.t, err)
	return string(r.Error)
}

func (p *peer) login(token string) string {
	return p.outcome(frame.RPCArionLogin, &arion.LoginRequest{Authorization: secrets.Bearer(token)})
}

func TestLoginCountsForItsConnection(t *testing.T) {
	r := newGuardedRig(t)
	p := r.dialTLS(t)
	require.Equal(t, "ERR_OK", p.login(r.token))
	require.Equal(t, "ERR_OK", p.outcome(rpcForViewers, text("")))
	require.Equal(t, "ERR_ACL_DENY", p.outcome(rpcEcho, text("")), "a call without a listed right is for nodes")
	for other, token := range map[*peer]string{r.dialTLS(t): "wrong", r.dial(t): r.token} {
		require.Equal(t, "ERR_UNAUTHENTICATED", other.login(token))
		require.Equal(t, "ERR_ACL_DENY", other.outcome(rpcForViewers, text("")))
	}
}

func TestLoginDoesNotChangeTheCallerOfARunningRequest(t *testing.T) {
	r := newGuardedRig(t)
	p := r.dialTLS(t)
	p.send(request(rpcHeld, 7, text("")))
	require.Equal(t, "ERR_INVALID_PARAMETERS", p.login(r.token))
}

func TestLoginBeforeTheRulesAreKnownMayBeRetried(t *testing.T) {
	r := newGuardedRig(t)
	rules, p := r.rules.Swap(nil), r.dialTLS(t)
	require.Equal(t, "ERR_BUSY", p.login(r.token))
	r.rules.Store(rules)
	require.Equal(t, "ERR_OK", p.login(r.token))
}

// The client connects again, with the token that it has by then.
func TestDroppedTokenEndsItsConnection(t *testing.T) {
	r := newGuardedRig(t)
	p := r.dialTLS(t)
	require.Equal(t, "ERR_OK", p.login(r.token))
	r.rules.Store(&acl.Rules{Users: map[string]acl.User{"ada": {Grants: r.rules.Load().Users["ada"].Grants}}})
	require.Equal(t, "ERR_BUSY", p.outcome(rpcForViewers, text("")))
	p.expectClosed()
}

// Before it has logged in, a caller can make the server hold only a small frame.
func TestLargeFramesNeedALogin(t *testing.T) {
	r := newGuardedRig(t)
	large := request(rpcForViewers, 1, text(strings.Repeat("x", auth.StrangerBytes)))

	stranger := r.dialTLS(t)
	stranger.send(large[:100]) // the announced length decides
	require.Empty(t, stranger.expectClosed())
	require.EqualValues(t, 1, r.closed(t, closeFrame))

	viewer := r.dialTLS(t)
	require.Equal(t, "ERR_OK", viewer.login(r.token))
	viewer.send(large)
	_, got := viewer.reply()
	require.Len(t, got, auth.StrangerBytes)
}
