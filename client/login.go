package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// WithAuthority enables TLS and trusts the servers whose certificates are signed by the CA
// certificate in file. It does not authenticate the client; add WithToken or WithPassword for that.
// WithAuthority, WithCertificate and WithTLS replace one another: the last one counts.
func WithAuthority(file string) Option {
	return func(c *config) {
		trust, err := cert.Believe(file)
		c.tls, c.certErr = trust, errors.Join(c.certErr, err)
	}
}

// WithToken authenticates with a bearer token, as issued by `arion token create`. The function is
// called for each new connection, so it can return a renewed token. TLS is required.
func WithToken(token func(context.Context) (string, error)) Option {
	return func(c *config) {
		c.prove = func(ctx context.Context) (string, error) {
			t, err := token(ctx)
			return secrets.Bearer(t), err
		}
	}
}

// WithPassword authenticates with a user name and a password. TLS is required.
func WithPassword(user, password string) Option {
	return func(c *config) {
		c.prove = func(context.Context) (string, error) { return secrets.Basic(user, password), nil }
	}
}

// login authenticates a new connection before it carries any other request.
func (c *config) login(ctx context.Context, nc net.Conn) error {
	header, err := c.prove(ctx)
	if err != nil {
		return fmt.Errorf("login: %w", err)
	}
	if deadline, ok := ctx.Deadline(); ok {
		if err := nc.SetDeadline(deadline); err != nil {
			return err
		}
	}
	if _, err := nc.Write(frame.AppendRequest(nil, &frame.Header{Name: frame.RPCArionLogin}, &arion.LoginRequest{Authorization: header})); err != nil {
		return err
	}
	reply, err := readReply(nc)
	if err != nil {
		return err
	}
	h, _, err := frame.ParseReply(frame.ProtoTHFT0, reply)
	if err != nil {
		return err
	}
	switch said, known := code.Parse(h.Error); {
	case known && said == code.OK:
	case known && said == code.Unauthenticated && c.pinned: // the server reports its cluster only after a login
		return code.Errorf(said, "%v; the server may belong to another cluster than the pinned cluster %d",
			secrets.ErrUnproven, c.pinnedCluster)
	case known && said == code.Unauthenticated:
		return code.Errorf(said, "%v", secrets.ErrUnproven)
	default:
		return fmt.Errorf("login: the server returned %s", h.Error)
	}
	return nc.SetDeadline(time.Time{})
}

// readReply reads exactly one reply frame. It does not buffer, since the connection's regular
// reader takes over afterwards.
func readReply(r io.Reader) ([]byte, error) {
	var b []byte
	for need := 4; len(b) < need; {
		more := make([]byte, need-len(b))
		if _, err := io.ReadFull(r, more); err != nil {
			return nil, err
		}
		b = append(b, more...)
		n, _, err := frame.ReplySize(frame.ProtoTHFT0, b)
		if err != nil {
			return nil, err
		}
		need = n
	}
	return b, nil
}

// ErrNeedsTLS is the failure of Open with a token or password, but without TLS.
var ErrNeedsTLS = errors.New("a token or password can only be sent over TLS: add WithAuthority or WithTLS")
