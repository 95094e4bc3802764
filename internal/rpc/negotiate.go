package rpc

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/kerberos"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
)

// negotiation is the state of RPC_NEGOTIATION on a connection, by which Pegasus's clients for Java and C++
// authenticate: they list the mechanisms, select one, and then exchange its messages. The zero value awaits
// the first step.
type negotiation struct {
	awaited  admin.NegotiationStatus
	exchange *kerberos.Exchange
}

// negotiate serves one step, on the connection's goroutine. A failure is audited and answered without its
// reason, and the connection is then closed.
func negotiate(r *Request) {
	c, q := r.conn, admin.NewNegotiationRequest()
	status, message, err := admin.NegotiationStatus_INVALID, []byte(nil), r.Decode(q)
	if err == nil {
		status, message, err = c.negotiateStep(q)
	}
	if err != nil {
		c.srv.opts.Guard.Audit(c.claimant(), auth.Event{Remote: c.remote, Call: "kerberos", Err: fmt.Errorf("%w: %w", auth.ErrUnproven, err)})
		status, message, c.negotiation, c.lapsed = admin.NegotiationStatus_SASL_AUTH_FAIL, nil, negotiation{}, true
	}
	r.Reply(&admin.NegotiationResponse{Status: status, Msg: base.BlobOf(message)})
}

// claimant is whom the audit log names for a failed negotiation: the principal of a ticket that the KDC has
// issued, whose line is never left out as those of strangers may be, or else the caller as before.
func (c *conn) claimant() *auth.Caller {
	if e := c.negotiation.exchange; e != nil {
		if who, err := auth.Principal(e.Principal(), c.nc.RemoteAddr()); err == nil {
			return who
		}
	}
	return c.who
}

func (c *conn) negotiateStep(q *admin.NegotiationRequest) (admin.NegotiationStatus, []byte, error) {
	n := &c.negotiation
	switch {
	case q.Status != max(n.awaited, admin.NegotiationStatus_SASL_LIST_MECHANISMS):
		return 0, nil, fmt.Errorf("the step %v is out of order", q.Status)
	case q.Status == admin.NegotiationStatus_SASL_LIST_MECHANISMS:
		n.awaited = admin.NegotiationStatus_SASL_SELECT_MECHANISMS
		return admin.NegotiationStatus_SASL_LIST_MECHANISMS_RESP, []byte(kerberos.Mechanism), nil
	case q.Status == admin.NegotiationStatus_SASL_SELECT_MECHANISMS:
		if string(q.Msg.Bytes()) != kerberos.Mechanism {
			return 0, nil, errors.New("the only mechanism is " + kerberos.Mechanism)
		}
		from, _ := netip.ParseAddrPort(c.remote) // a Unix socket has none
		n.awaited, n.exchange = admin.NegotiationStatus_SASL_INITIATE, c.srv.opts.Kerberos.Begin(from.Addr().Unmap())
		return admin.NegotiationStatus_SASL_SELECT_MECHANISMS_RESP, nil, nil
	}
	n.awaited = admin.NegotiationStatus_SASL_CHALLENGE_RESP
	challenge, user, err := n.exchange.Step(q.Msg.Bytes())
	if err != nil || user == "" {
		return admin.NegotiationStatus_SASL_CHALLENGE, challenge, err
	}
	return admin.NegotiationStatus_SASL_SUCC, nil, c.become(user)
}

// become ends a negotiation that has proven a user. As for a login, no other request may be in flight.
func (c *conn) become(user string) error {
	who, err := auth.Principal(user, c.nc.RemoteAddr())
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inFlight != 1 {
		return errors.New("other requests are in flight")
	}
	c.who, c.negotiation = who, negotiation{}
	return nil
}
