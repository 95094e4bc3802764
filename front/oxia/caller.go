package oxia

import (
	"context"
	"errors"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
)

// proven is a grpc transport credential that performs no handshake, since TLS is terminated before
// grpc gets the connection. It only attaches the *conn to each call; see connectionOf.
type proven struct {
	credentials.TransportCredentials
}

// ServerHandshake implements credentials.TransportCredentials.
func (p proven) ServerHandshake(nc net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nc, nc.(*conn), nil
}

// AuthType implements credentials.AuthInfo.
func (*conn) AuthType() string { return "arion" }

// connectionOf returns the connection on which a call arrived. For the server's own work, such as
// expiring sessions, it returns an empty conn, which has no socket and no limit on forwarding.
func connectionOf(ctx context.Context) *conn {
	if p, ok := peer.FromContext(ctx); ok {
		if c, ok := p.AuthInfo.(*conn); ok {
			return c
		}
	}
	return &conn{}
}

// uses remembers the table that the connection last addressed, for service.candidates.
func (c *conn) uses(shard shardID) { c.table.Store(int64(shard.sibling(wholePartition))) }

// asker is the context key of the authenticated *auth.Caller.
type asker struct{}

// identify authenticates a call and returns a context for callerOf. An authorization header takes
// precedence over the identity of the connection. Errors are gRPC statuses.
func (s *service) identify(ctx context.Context) (context.Context, error) {
	c := connectionOf(ctx)
	guard, who := s.gate.Guard(), c.who
	if guard.Starting() {
		return ctx, errStarting
	}
	if header := metadata.ValueFromIncomingContext(ctx, "authorization"); guard.On() && len(header) > 0 {
		var err error
		who, err = guard.Authorize(header[0], c.RemoteAddr())
		if errors.Is(err, auth.ErrProviderDown) {
			return ctx, failure(codes.Unavailable, unavailable, err.Error(), nil)
		}
		if err != nil {
			guard.Audit(c.who, auth.Event{Remote: c.peer, Call: "login", Err: err})
			return ctx, status.Error(codes.Unauthenticated, err.Error())
		}
	}
	if guard.Stranger(who) {
		method, _ := grpc.Method(ctx)
		guard.Audit(who, auth.Event{Remote: c.peer, Call: method, Err: acl.ErrRefused})
		return ctx, errStranger
	}
	c.recognize()
	if err := guard.Occupy(&c.slot, who); err != nil {
		return ctx, status.Error(codes.ResourceExhausted, "too many connections: "+err.Error())
	}
	return context.WithValue(ctx, asker{}, who), nil
}

var (
	errStarting = failure(codes.Unavailable, notInitialized, "the server has not yet been in contact with a meta server",
		nil)
	errStranger = status.Error(codes.Unauthenticated,
		"provide a client certificate, or a token in the header `authorization`")
	// errLapsed makes a client open its stream again, with the token that it has by then.
	errLapsed = failure(codes.Unavailable, unavailable, "the password or token of this stream is no longer valid", nil)
)

// strangerBytes is how much a connection may send before it has authenticated.
const strangerBytes = 4 * auth.StrangerBytes

// recognize marks the connection as authenticated, which lifts the limit of strangerBytes.
func (c *conn) recognize() { c.knownOnce.Do(func() { close(c.known) }) }

// count enforces strangerBytes. The read that crosses the limit waits up to auth.StrangerTimeout,
// because a call received earlier may still be authenticating, and closes the connection if none
// succeeds.
func (c *conn) count(n int) error {
	if c.received > strangerBytes {
		return nil
	}
	if c.received += n; c.received <= strangerBytes {
		return nil
	}
	select {
	case <-c.known:
		return nil
	case <-c.closed:
	case <-time.After(auth.StrangerTimeout):
	}
	return errors.Join(secrets.ErrUnproven, c.Close())
}

// identifyStream is the authentication interceptor. It covers the service's unary methods too,
// because they are registered through asStream.
func (s *service) identifyStream(srv any, ss grpc.ServerStream, _ *grpc.StreamServerInfo, h grpc.StreamHandler) error {
	if srv != s { // health, which everybody may ask
		return h(srv, ss)
	}
	ctx, err := s.identify(ss.Context())
	if err != nil {
		return err
	}
	return h(srv, identified{ss, ctx})
}

type identified struct {
	grpc.ServerStream
	ctx context.Context
}

func (i identified) Context() context.Context { return i.ctx }

// callerOf returns the identity that identify stored in ctx. Without one it returns nil, which has
// no rights while access control is on.
func callerOf(ctx context.Context) *auth.Caller {
	who, _ := ctx.Value(asker{}).(*auth.Caller)
	return who
}
