package oxia

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
)

// Clients decide by the reason in an error whether to try again, and where. One without a
// reason is for the application.
const (
	domain = "oxia.io"

	notLeader         = "NODE_IS_NOT_LEADER"
	notInitialized    = "NOT_INITIALIZED"
	unavailable       = "RESOURCE_UNAVAILABLE"
	noNamespace       = "NAMESPACE_NOT_FOUND"
	noSession         = "SESSION_NOT_FOUND"
	badSessionTimeout = "INVALID_SESSION_TIMEOUT"
)

// failure builds a gRPC error with the ErrorInfo detail from which Oxia clients read the reason.
func failure(c codes.Code, reason, text string, about map[string]string) error {
	s := status.New(c, text)
	if with, err := s.WithDetails(&errdetails.ErrorInfo{Reason: reason, Domain: domain, Metadata: about}); err == nil {
		s = with
	}
	return s.Err()
}

var errClosing = failure(codes.Unavailable, unavailable, "the server is closing", nil)

// noReason maps the errors that clients must not retry to gRPC codes. They are sent without an
// ErrorInfo reason, so clients pass them to the application.
var noReason = map[error]codes.Code{
	kv.ErrTimeout:   codes.DeadlineExceeded, // a write may have been done, so that nobody may repeat it unasked
	kv.ErrDenied:    codes.PermissionDenied,
	kv.ErrForbidden: codes.PermissionDenied,
	kv.ErrNoSpace:   codes.ResourceExhausted,
	kv.ErrInvalid:   codes.InvalidArgument,
}

// refusal converts an error of the gate to a gRPC status. Routing errors name the leader if it is
// known. err must not be a status already, or its code is replaced by Unknown.
func (s *service) refusal(ctx context.Context, shard shardID, err error) error {
	class := kv.Class(err)
	switch class {
	case kv.ErrNotLeader, kv.ErrUnknown, kv.ErrForeign:
		about := map[string]string{"shard": strconv.FormatInt(int64(shard), 10)}
		if n, err := s.namespaceAt(ctx, shard); err == nil && !shard.whole() && s.hides(ctx, n) == nil {
			if leader := cmp.Or(s.router.ShardAt(n.table, shard.slot()).Leader, n.leaders[shard.partition()]); leader != "" && leader != s.self {
				about["leader"] = leader
			}
		}
		return failure(codes.Aborted, notLeader, "this server does not lead the shard", about)
	case kv.ErrTooLarge:
		return status.Errorf(codes.InvalidArgument,
			"the request is larger than the table's %s setting allows (which can be at most %d bytes)", setting.MaxValueSize,
			setting.LargestValue)
	case kv.ErrBusy:
		return failure(codes.Unavailable, unavailable, err.Error(), nil)
	}
	if guard, who := s.gate.Guard(), callerOf(ctx); class == kv.ErrForbidden && guard.Lapsed(who) {
		return errLapsed
	} else if errors.Is(class, kv.ErrForbidden) && guard.Name(who) == acl.Anonymous {
		return status.Error(codes.Unauthenticated, err.Error()+", or a token in the header `authorization`")
	}
	if c, ok := noReason[class]; ok {
		return status.Error(c, err.Error())
	}
	return status.Error(codes.Unknown, err.Error())
}

// unreadable tells of a read that storage could not answer.
func unreadable(s kv.Status) error {
	return status.Errorf(codes.Internal, "failed to read the shard's storage: %v", s)
}

var errNoShard = status.Error(codes.InvalidArgument, "the request does not specify a shard")
