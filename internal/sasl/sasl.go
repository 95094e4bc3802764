// Package sasl serves RPC_NEGOTIATION, which Pegasus's Java and C++ clients use to authenticate: they list
// the mechanisms, select one, and then exchange that mechanism's messages. Both meta servers and replica
// servers serve it.
package sasl

import (
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/kerberos"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// Request is one step of a negotiation; see rpc.Request.
type Request interface {
	Decode(frame.Message) error
	Reply(frame.Message)
	Who() *auth.Caller
	RemoteAddr() net.Addr
	Become(*auth.Caller) error
	HangUp()
}

// Negotiation is the authentication state of one connection. A new Negotiation expects the first step.
type Negotiation struct {
	Tickets *kerberos.Acceptor
	Guard   *auth.Guard

	awaited  admin.NegotiationStatus
	exchange *kerberos.Exchange
}

// Serve handles one step of the negotiation, on the connection's goroutine. On failure, it writes the reason
// to the audit log, replies without revealing the reason, and closes the connection.
func (n *Negotiation) Serve(r Request) {
	q := admin.NewNegotiationRequest()
	status, message, err := admin.NegotiationStatus_INVALID, []byte(nil), r.Decode(q)
	if err == nil {
		status, message, err = n.step(r, q)
	}
	if err != nil {
		n.Guard.Audit(n.claimant(r), auth.Event{Remote: r.RemoteAddr().String(), Call: "kerberos", Err: fmt.Errorf("%w: %w", secrets.ErrUnproven, err)})
		status, message = admin.NegotiationStatus_SASL_AUTH_FAIL, nil
		r.HangUp()
	}
	if err != nil || status == admin.NegotiationStatus_SASL_SUCC {
		n.awaited, n.exchange = 0, nil
	}
	r.Reply(&admin.NegotiationResponse{Status: status, Msg: base.BlobOf(message)})
}

// claimant returns the caller to record in the audit log for a failed negotiation. If the client presented a
// ticket issued by the KDC, the result is the ticket's principal. Otherwise it is the connection's current
// caller. The audit log may drop the entries of unauthenticated callers, but never drops a principal's entries.
func (n *Negotiation) claimant(r Request) *auth.Caller {
	if n.exchange != nil {
		if who, err := auth.Principal(n.exchange.Principal(), r.RemoteAddr()); err == nil {
			return who
		}
	}
	return r.Who()
}

func (n *Negotiation) step(r Request, q *admin.NegotiationRequest) (admin.NegotiationStatus, []byte, error) {
	switch {
	case q.Status != max(n.awaited, admin.NegotiationStatus_SASL_LIST_MECHANISMS):
		return 0, nil, fmt.Errorf("the step %v is out of order", q.Status)
	case q.Status == admin.NegotiationStatus_SASL_LIST_MECHANISMS:
		n.awaited = admin.NegotiationStatus_SASL_SELECT_MECHANISMS
		return admin.NegotiationStatus_SASL_LIST_MECHANISMS_RESP, []byte(kerberos.Mechanism), nil
	case q.Status == admin.NegotiationStatus_SASL_SELECT_MECHANISMS:
		if string(q.Msg.Bytes()) != kerberos.Mechanism {
			return 0, nil, errors.New("the only supported mechanism is " + kerberos.Mechanism)
		}
		from, _ := netip.ParseAddrPort(r.RemoteAddr().String()) // a Unix socket has no IP address
		n.awaited, n.exchange = admin.NegotiationStatus_SASL_INITIATE, n.Tickets.Begin(from.Addr().Unmap())
		return admin.NegotiationStatus_SASL_SELECT_MECHANISMS_RESP, nil, nil
	}
	n.awaited = admin.NegotiationStatus_SASL_CHALLENGE_RESP
	challenge, user, err := n.exchange.Step(q.Msg.Bytes())
	if err != nil || user == "" {
		return admin.NegotiationStatus_SASL_CHALLENGE, challenge, err
	}
	who, err := auth.Principal(user, r.RemoteAddr())
	if err == nil {
		err = r.Become(who)
	}
	return admin.NegotiationStatus_SASL_SUCC, nil, err
}
