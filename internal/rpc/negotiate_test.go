package rpc

import (
	"encoding/binary"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/kerberos"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/sasl"
	"github.com/arionkv/arion/test/kdc"
	"github.com/arionkv/arion/test/skip"
)

func (p *peer) negotiate(step admin.NegotiationStatus, message []byte) *admin.NegotiationResponse {
	p.send(request(frame.RPCNegotiation, 1, &admin.NegotiationRequest{Status: step, Msg: base.BlobOf(message)}))
	b := make([]byte, 4)
	_, err := io.ReadFull(p, b)
	require.NoError(p.t, err)
	b = append(b, make([]byte, binary.BigEndian.Uint32(b)-4)...)
	_, err = io.ReadFull(p, b[4:])
	require.NoError(p.t, err)
	_, body, err := frame.ParseReply(frame.ProtoTHFT0, b)
	require.NoError(p.t, err)
	reply := admin.NewNegotiationResponse()
	require.NoError(p.t, frame.Decode(body, reply))
	return reply
}

// authenticate negotiates as Java's client does, and returns the last status.
func (p *peer) authenticate(c *kdc.Client) admin.NegotiationStatus {
	mechanism := p.negotiate(admin.NegotiationStatus_SASL_LIST_MECHANISMS, nil).Msg.Bytes()
	require.Equal(p.t, "GSSAPI", string(mechanism))
	require.Equal(p.t, admin.NegotiationStatus_SASL_SELECT_MECHANISMS_RESP, p.negotiate(admin.NegotiationStatus_SASL_SELECT_MECHANISMS, mechanism).Status)
	reply := p.negotiate(admin.NegotiationStatus_SASL_INITIATE, c.First)
	for reply.Status == admin.NegotiationStatus_SASL_CHALLENGE {
		reply = p.negotiate(admin.NegotiationStatus_SASL_CHALLENGE_RESP, c.Answer(reply.Msg.Bytes()))
	}
	return reply.Status
}

func TestKerberosPrincipalBecomesAUser(t *testing.T) {
	skip.IfShort(t)
	k := kdc.Start(t, "ARION.TEST", "ada/host", "bob", "root/host")
	tickets, err := kerberos.NewAcceptor(k.Keytab(kdc.Service))
	require.NoError(t, err)
	rules := &acl.Rules{Users: map[string]acl.User{"ada": {Grants: []acl.Granted{{Role: "viewer", Tables: "*"}}}}}
	audited := make(chan auth.Event, 16)
	r := newRig(t, func(o *Options) {
		guard := auth.NewGuard(true, func() *acl.Rules { return rules })
		o.Guard, o.Negotiate = guard, func() Handler {
			n := &sasl.Negotiation{Tickets: tickets, Guard: guard}
			return func(r *Request) { n.Serve(r) }
		}
		o.Guard.Record = func(e auth.Event) { audited <- e }
		o.Mux.Handle(rpcForViewers, echo)
	})
	refused := func(p *peer, status admin.NegotiationStatus, user, reason string) {
		t.Helper()
		require.Equal(t, admin.NegotiationStatus_SASL_AUTH_FAIL, status)
		p.expectClosed()
		e := <-audited
		require.Equal(t, "kerberos", e.Call)
		require.True(t, e.Refused())
		require.Equal(t, user, e.User)
		require.Equal(t, user == acl.Anonymous, e.Stranger, "only then may the line be left out")
		require.ErrorContains(t, e.Err, reason)
	}

	ada, used := r.dial(t), k.Ticket("ada/host").Begin(false)
	require.Equal(t, admin.NegotiationStatus_SASL_SUCC, ada.authenticate(used))
	require.Equal(t, "ERR_OK", ada.outcome(rpcForViewers, text("")))

	p := r.dial(t)
	refused(p, p.authenticate(used), "ada/host@ARION.TEST", "the ticket's authenticator has been used before")
	p = r.dial(t)
	refused(p, p.authenticate(&kdc.Client{First: []byte("no ticket")}), acl.Anonymous,
		"does not contain a Kerberos ticket")
	p = r.dial(t)
	refused(p, p.authenticate(k.Ticket("root/host").Begin(true)), "root/host@ARION.TEST",
		"cannot log in as the reserved user root")
	p = r.dial(t)
	refused(p, p.negotiate(admin.NegotiationStatus_SASL_CHALLENGE_RESP, nil).Status, acl.Anonymous, "out of order")
	p = r.dial(t)
	p.negotiate(admin.NegotiationStatus_SASL_LIST_MECHANISMS, nil)
	refused(p, p.negotiate(admin.NegotiationStatus_SASL_SELECT_MECHANISMS, []byte("PLAIN")).Status, acl.Anonymous,
		"only supported mechanism")

	bob := r.dial(t)
	require.Equal(t, admin.NegotiationStatus_SASL_SUCC, bob.authenticate(k.Ticket("bob").Begin(true)))
	require.Equal(t, "ERR_ACL_DENY", bob.outcome(rpcForViewers, text("")))
	require.Equal(t, "bob", (<-audited).User)

	halfway := r.dial(t)
	halfway.negotiate(admin.NegotiationStatus_SASL_LIST_MECHANISMS, nil)
	halfway.negotiate(admin.NegotiationStatus_SASL_SELECT_MECHANISMS, []byte(kerberos.Mechanism))
	halfway.negotiate(admin.NegotiationStatus_SASL_INITIATE, k.Ticket("ada/host").Begin(false).First)
	require.Equal(t, "ERR_ACL_DENY", halfway.outcome(rpcForViewers, text("")), "a ticket alone proves nothing")
}
