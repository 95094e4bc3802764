package admin

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
)

// routeTimeout is how long a routing query waits for the meta leader before it is answered from local state.
// It is short because the client keeps using its stale routes in the meantime, and some clients query again
// only after five more timeouts.
const routeTimeout = 500 * time.Millisecond

// kind holds the properties of an RPC that determine how it is dispatched.
type kind struct {
	timeout time.Duration
	writes  bool // the RPC must not be retried if its outcome is unknown
}

// reply is implemented by pointers to the generated Thrift response types.
type reply interface {
	frame.Message
	GetErr() *base.ErrorCode
}

// method describes one RPC. serve runs on the leader and fills in r, whose status is initially OK.
type method struct {
	kind
	name       string
	newRequest func() frame.Message
	newReply   func() reply
	serve      func(ctx context.Context, state *catalog.State, q frame.Message, r reply) error
}

func methodOf[Q, R any](name string, k kind, serve func(context.Context, *catalog.State, *Q, *R) error) *method {
	return &method{
		kind: k, name: name,
		newRequest: func() frame.Message { return any(new(Q)).(frame.Message) },
		newReply:   func() reply { return initReply(any(new(R)).(reply)) },
		serve: func(ctx context.Context, state *catalog.State, q frame.Message, r reply) error {
			return serve(ctx, state, any(q).(*Q), any(r).(*R))
		},
	}
}

// register adds two handlers for an RPC to mux: one for clients, and one for requests forwarded by other meta
// servers.
func (s *front) register(mux *rpc.Mux, m *method) {
	mux.Handle(m.name, func(req *rpc.Request) { s.accept(m, req) })
	mux.Handle(m.name+dispatch.Forwarded, func(req *rpc.Request) {
		if q, r := m.newRequest(), m.newReply(); req.DecodeOrFail(q) {
			takeOwnIDs(s.Group.State, q)
			s.ServeForwarded(req, m.timeout, func(ctx context.Context, state *catalog.State) error { return m.serve(ctx, state, q, r) },
				func(err error) frame.Message { return s.finish(m, r, err) })
		}
	})
}

// accept checks a client's request and serves it in a new goroutine. It decodes the request first, on the
// connection's goroutine, because the request's buffer is reused after accept returns.
func (s *front) accept(m *method, req *rpc.Request) {
	q := m.newRequest()
	if !req.DecodeOrFail(q) {
		return
	}
	if readsHostPorts(req.Proto, q) {
		req.KnowsHostPorts()
	}
	takeOwnIDs(s.Group.State, q)
	if !req.Reroutes {
		narrowClear(s.Group.State, q)
	}
	send := func(r reply) {
		s.audit(req, m.name, q, r.GetErr().Code())
		s.hideTables(req.Who(), r)
		s.narrowSealKey(req.Who(), q, r)
		shiftRoutes(r, req.PortOffset())
		if !req.Reroutes {
			showRouteIDs(s.Group.State, r)
		}
		wantsNames := req.Reroutes && needsHostPorts(r)
		if !req.HostPorts() && !wantsNames {
			stripHostPorts(r)
		}
		req.Reply(r)
	}
	origin := s.OriginOf(req)
	if err := s.refusal(req.Who(), needs.Of(m.name), q); err != nil {
		send(s.finish(m, m.newReply(), &code.Error{Code: s.denial(), Hint: err.Error()}))
	} else if !s.Go(func(ctx context.Context) {
		defer req.Rescue()
		ctx, cancel := context.WithTimeout(origin.In(ctx), m.timeout)
		defer cancel()
		send(s.answer(dispatch.WithSender(ctx, req), m, q))
	}) {
		send(s.finish(m, m.newReply(), fault.Errorf(fault.Busy, "the meta server is overloaded")))
	}
}

// answer returns the meta leader's reply to q. If q is a routing query and the leader does not reply within
// routeTimeout, this server replies from its local state if possible (see localRoutes). If that is not possible,
// it asks the leader again.
func (s *front) answer(ctx context.Context, m *method, q frame.Message) reply {
	if query, ok := q.(*admin.QueryCfgRequest); ok {
		early, cancel := context.WithTimeout(ctx, routeTimeout)
		defer cancel()
		if r := s.askLeader(early, m, q); early.Err() == nil {
			return r
		}
		if r := s.localRoutes(query); r != nil {
			return r
		}
	}
	return s.askLeader(ctx, m, q)
}

// askLeader executes q on the meta leader. It always returns a reply: either the leader's, or an error reply
// that explains why the leader did not answer.
func (s *front) askLeader(ctx context.Context, m *method, q frame.Message) reply {
	var served, forwarded reply
	_, err := s.OnLeader(ctx, dispatch.Call{
		Name: m.name, Arg: q, Repeatable: !m.writes,
		Serve: func(ctx context.Context, state *catalog.State) error {
			served, forwarded = m.newReply(), nil
			return m.serve(ctx, state, q, served)
		},
		NewReply: func() frame.Message {
			served, forwarded = nil, m.newReply()
			return forwarded
		},
	})
	if err == nil && forwarded != nil {
		return forwarded
	}
	return s.finish(m, cmp.Or(served, m.newReply()), err)
}

// finish stores a handler's error, if any, in reply r and returns r. Any error that leaves the outcome of a
// write unknown is reported as ERR_TIMEOUT.
func (s *front) finish(m *method, r reply, err error) reply {
	e := dispatch.WireError(err)
	switch {
	case err == nil:
		return r
	case e != nil:
	case errors.Is(err, dispatch.ErrUnanswered):
		e = &code.Error{Code: code.Timeout, Hint: err.Error()}
	case errors.Is(err, context.DeadlineExceeded):
		e = &code.Error{Code: code.Timeout, Hint: "the request timed out"}
	case errors.Is(err, context.Canceled) && !m.writes: // clients interpret this code as "nothing was done"
		e = &code.Error{Code: code.ServiceNotActive, Hint: "the meta server is stopping"}
	default:
		s.Log.WithError(err).WithField("rpc", m.name).Warn("request failed")
		e = &code.Error{Code: code.Timeout, Hint: "the catalog did not answer: whether this took effect is unknown"}
	}
	if routes, ok := r.(*admin.QueryCfgResponse); ok && e.Code == code.ForwardToOthers {
		s.refer(routes)
	}
	setStatus(r, e.Code, e.Hint)
	return r
}

// initReply sets the status of a new reply to OK, and initialises the fields that tools expect to be present
// even after an error.
func initReply(r reply) reply {
	switch r := r.(type) {
	case *admin.ConfigurationRecallAppResponse:
		r.Info = admin.NewAppInfo()
	case *admin.ConfigurationMetaControlResponse:
		r.OldLevel = admin.MetaFunctionLevel_fl_invalid
	case *admin.ControlBulkLoadResponse:
		r.HintMsg = new("")
	case *admin.QueryBulkLoadResponse:
		r.HintMsg = new("")
	case *admin.ConfigurationQueryBackupPolicyResponse:
		r.HintMsg = new("")
	case *admin.DuplicationAddResponse:
		r.Hint = new("")
	}
	setStatus(r, code.OK, "")
	return r
}

// setStatus stores a code and a hint in a reply of any type. It uses reflection because the generated types
// have no setters. The hint field has one of three names, is optional in some replies, and is missing from
// others.
func setStatus(r reply, c code.Code, hint string) {
	v := reflect.ValueOf(r).Elem()
	v.FieldByName("Err").Set(reflect.ValueOf(base.ErrorCodeOf(c)))
	for _, name := range []string{"HintMessage", "HintMsg", "Hint"} {
		if hint == "" {
			return
		}
		if field := v.FieldByName(name); field.Kind() == reflect.Pointer {
			field.Set(reflect.ValueOf(&hint))
		} else if field.IsValid() {
			field.SetString(hint)
		}
	}
}

func invalid(format string, args ...any) error { return fault.Errorf(fault.Invalid, format, args...) }
