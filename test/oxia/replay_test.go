package oxia

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"os"
	"path"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	wire "github.com/arionkv/arion/idl/oxia"
)

// line is one thing that happened between a client and a real server.
type line struct {
	Call      int
	Method    string // the call begins
	Meta      map[string]string
	Req, Res  []byte
	HalfClose bool `json:"half_close"`
	End, Text string
}

// exchange is a call that is under way.
type exchange struct {
	method string
	req    []byte
	stream grpc.ClientStream
	cancel context.CancelFunc
}

// player does what the clients did and expects what the server answered.
type player struct {
	t     *testing.T
	conn  *grpc.ClientConn
	shard int64 // what was number 0
	calls map[int]*exchange
	// Sessions and positions have other numbers here: recorded -> ours.
	sessions, positions map[int64]int64
}

// differences are calls that are answered otherwise on purpose, with the reason.
var differences = map[int]string{
	491: indexOfEnded, 492: indexOfEnded,
}

const indexOfEnded = "Oxia's indexes still have the records of a session that has ended"

// TestRecordedExchanges replays what a real Oxia answered to its clients for Python, Node
// and Go.
func TestRecordedExchanges(t *testing.T) {
	c := start(t, 1, 1)
	p := &player{t: t, conn: dial(t, c.Addr(c.Replicas()[0])), calls: map[int]*exchange{}, sessions: map[int64]int64{}, positions: map[int64]int64{}}
	first, err := wire.NewOxiaClientClient(p.conn).GetShardAssignments(bounded(t), &wire.ShardAssignmentsRequest{})
	require.NoError(t, err)
	told, err := first.Recv()
	require.NoError(t, err)
	p.shard = told.Namespaces["default"].Assignments[0].Shard
	f, err := os.Open("testdata/exchanges.jsonl")
	require.NoError(t, err)
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	n := 0
	for ; lines.Scan(); n++ {
		var l line
		require.NoError(t, json.Unmarshal(lines.Bytes(), &l))
		if differences[l.Call] == "" {
			p.play(&l)
		}
	}
	require.Equal(t, 1578, n)
}

func (p *player) play(l *line) {
	e := p.calls[l.Call]
	if l.Method != "" {
		e = p.begin(l)
		p.calls[l.Call] = e
	}
	if l.Req != nil || l.Method != "" && path.Base(l.Method) != "WriteStream" {
		require.NoError(p.t, e.stream.SendMsg(p.request(e.method, l.Req)))
	}
	if l.HalfClose || l.Method != "" && path.Base(l.Method) != "WriteStream" {
		require.NoError(p.t, e.stream.CloseSend())
	}
	if l.Res != nil {
		p.compare(l, e)
	}
	if l.End != "" {
		p.end(l, e)
	}
}

func (p *player) begin(l *line) *exchange {
	ctx, cancel := context.WithTimeout(p.t.Context(), 2*patience)
	meta := metadata.New(l.Meta)
	if meta.Get("shard-id") != nil {
		meta.Set("shard-id", strconv.FormatInt(p.shard, 10))
	}
	s, err := p.conn.NewStream(metadata.NewOutgoingContext(ctx, meta), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, l.Method)
	require.NoError(p.t, err)
	return &exchange{method: l.Method, req: l.Req, stream: s, cancel: cancel}
}

// message makes the empty request or answer of a method.
func message(method string, answer bool) proto.Message {
	if path.Base(method) == "Check" {
		name := protoreflect.FullName("grpc.health.v1.HealthCheckRequest")
		if answer {
			name = "grpc.health.v1.HealthCheckResponse"
		}
		return named(name)
	}
	m := wire.File_oxia_proto.Services().ByName("OxiaClient").Methods().ByName(protoreflect.Name(path.Base(method)))
	if answer {
		return named(m.Output().FullName())
	}
	return named(m.Input().FullName())
}

func named(name protoreflect.FullName) proto.Message {
	t, err := protoregistry.GlobalTypes.FindMessageByName(name)
	if err != nil {
		panic(err)
	}
	return t.New().Interface()
}

func (p *player) request(method string, recorded []byte) proto.Message {
	m := message(method, false)
	require.NoError(p.t, proto.Unmarshal(recorded, m))
	switch q := m.(type) {
	case *wire.WriteRequest:
		p.route(q.Shard)
		for _, put := range q.Puts {
			p.session(put.SessionId)
		}
	case *wire.ReadRequest:
		p.route(q.Shard)
	case *wire.ListRequest:
		p.route(q.Shard)
	case *wire.RangeScanRequest:
		p.route(q.Shard)
	case *wire.CreateSessionRequest:
		p.route(&q.Shard)
	case *wire.SessionHeartbeat:
		p.route(&q.Shard)
		p.session(&q.SessionId)
	case *wire.CloseSessionRequest:
		p.route(&q.Shard)
		p.session(&q.SessionId)
	case *wire.NotificationsRequest:
		p.route(&q.Shard)
		if ours, ok := p.positions[q.GetStartOffsetExclusive()]; ok && q.StartOffsetExclusive != nil {
			q.StartOffsetExclusive = &ours
		}
	}
	return m
}

func (p *player) route(shard *int64) {
	if shard != nil && *shard == 0 {
		*shard = p.shard
	}
}

func (p *player) session(id *int64) {
	if id != nil {
		if ours, ok := p.sessions[*id]; ok {
			*id = ours
		}
	}
}

// compare expects the recorded answer. What waits for time to pass, such as the end of a
// silent session, is asked for again until it has come.
func (p *player) compare(l *line, e *exchange) {
	want := message(e.method, true)
	require.NoError(p.t, proto.Unmarshal(l.Res, want))
	for end := time.Now().Add(patience); ; {
		got := message(e.method, true)
		require.NoError(p.t, e.stream.RecvMsg(got), "call %d %s", l.Call, e.method)
		if b, ok := got.(*wire.NotificationBatch); ok && len(b.Notifications) == 0 && len(want.(*wire.NotificationBatch).Notifications) > 0 {
			continue // of a session, or the first one
		}
		p.learn(want, got)
		same := proto.Equal(p.plain(want, true), p.plain(got, false))
		repeatable := path.Base(e.method) == "Read" || path.Base(e.method) == "List"
		if !same && (!repeatable || time.Now().After(end)) {
			require.Failf(p.t, "another answer", "call %d %s %v\nwant %v\ngot  %v", l.Call, e.method, p.request(e.method, e.req), want, got)
		}
		if same {
			return
		}
		again := p.begin(&line{Method: e.method})
		require.NoError(p.t, again.stream.SendMsg(p.request(e.method, e.req)))
		require.NoError(p.t, again.stream.CloseSend())
		e.stream = again.stream
	}
}

func (p *player) learn(want, got proto.Message) {
	switch w := want.(type) {
	case *wire.CreateSessionResponse:
		p.sessions[w.SessionId] = got.(*wire.CreateSessionResponse).SessionId
	case *wire.NotificationBatch:
		p.positions[w.Offset] = got.(*wire.NotificationBatch).Offset
	}
}

// plain takes out of an answer what differs from run to run.
func (p *player) plain(m proto.Message, recorded bool) proto.Message {
	m = proto.Clone(m)
	var each func(protoreflect.Message)
	each = func(r protoreflect.Message) {
		r.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
			switch name := f.Name(); {
			case name == "shard" || name == "leader" || name == "key_sorting" || name == "offset" || name == "created_timestamp" || name == "modified_timestamp" || name == "timestamp":
				r.Clear(f)
			case name == "session_id" && recorded:
				id := v.Int()
				p.session(&id)
				r.Set(f, protoreflect.ValueOfInt64(id))
			case name == "value" && f.Kind() == protoreflect.BytesKind && len(v.Bytes()) == 0:
				r.Clear(f) // Oxia has none for an empty value
			case f.IsMap():
				v.Map().Range(func(_ protoreflect.MapKey, v protoreflect.Value) bool { each(v.Message()); return true })
			case f.IsList() && f.Message() != nil:
				for i := range v.List().Len() {
					each(v.List().Get(i).Message())
				}
			case f.Message() != nil:
				each(v.Message())
			}
			return true
		})
	}
	each(m.ProtoReflect())
	return m
}

// end expects the call to end as the recorded one did.
func (p *player) end(l *line, e *exchange) {
	defer e.cancel()
	if l.End == "CANCELLED by the client" {
		return
	}
	var err error
	for err == nil { // messages that say nothing new, such as changes of no record
		err = e.stream.RecvMsg(message(e.method, true))
	}
	if err == io.EOF {
		err = nil
	}
	require.Equal(p.t, l.End, codeNames[status.Code(err)], "call %d %s: %v", l.Call, e.method, err)
}

var codeNames = map[codes.Code]string{
	codes.OK: "OK", codes.InvalidArgument: "INVALID_ARGUMENT", codes.NotFound: "NOT_FOUND", codes.Aborted: "ABORTED",
}
