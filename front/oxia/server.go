package oxia

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"

	"github.com/arionkv/arion/auth"
	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/socket"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/route"
)

const (
	// olderName is that of the service in the clients for Python and Java.
	olderName = "io.streamnative.oxia.proto.OxiaClient"
	// readyName is asked for by whoever starts an Oxia server and waits for it.
	readyName = "oxia-readiness"
	// maxHeaders bounds the bytes of a call's headers, with room for a long token.
	maxHeaders = 32 << 10
	// pingInterval is the shortest at which a client may ping. They do each 10 s.
	pingInterval = 5 * time.Second
	// pingAfter is after how long a silence a client is pinged, and how long it then has to answer.
	// Without pings only TCP would find one that has vanished, whose streams hold memory until then.
	pingAfter = 30 * time.Second
	// maxRequest is the largest request in bytes. What a table takes is less.
	maxRequest = 2 * setting.LargestValue
	// maxStreams bounds the calls under way on one connection.
	maxStreams = 4096
	// workers are goroutines that are kept for calls, whose stacks have grown. More are started on demand.
	workers = 64
	// window is the HTTP/2 flow control window in bytes. It is fixed because grpc's dynamic sizing
	// would send a ping for every small request.
	window = 1 << 20
)

// Options of a Server. All fields are needed.
type Options struct {
	Gate      *gate.Gate
	Router    *route.Router
	Inventory *inventory.Inventory
	Env       env.Env // supplies the network; the zero value is the real one
	Clock     Clock   // that of the cluster
	Self      string  // address of this server, as clients are told
	// MaxBytes bounds the memory of requests and answers.
	MaxBytes int64
	Log      *logrus.Entry

	pingAfter time.Duration // for tests
}

// Clock gives the time that log entries are stamped with.
type Clock interface{ UnixMS(now time.Time) uint64 }

// Server is the front. It has no port of its own: connections come from listen.Server.
type Server struct {
	grpc    *grpc.Server
	service *service
	conns   *listen.Handed
	serving sync.WaitGroup

	connections atomic.Int32

	memory *memory
	log    *logrus.Entry
}

// New makes the front.
//
// The service is registered under both of its names. Every service, including health, must be
// wrapped by metered, because the codec accepts only parcels.
func New(o Options) *Server {
	s := &Server{conns: listen.NewHanded(), service: newService(o)}
	s.memory, s.log = newMemory(o.MaxBytes), o.Log
	ping := cmp.Or(o.pingAfter, pingAfter)
	s.grpc = grpc.NewServer(
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: ping, Timeout: ping}),
		grpc.Creds(proven{insecure.NewCredentials()}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: pingInterval, PermitWithoutStream: true}),
		grpc.MaxRecvMsgSize(maxRequest), grpc.MaxConcurrentStreams(maxStreams),
		grpc.NumStreamWorkers(workers), grpc.StaticStreamWindowSize(window), grpc.StaticConnWindowSize(window),
		grpc.ForceServerCodecV2(patientCodec{encoding.GetCodecV2(proto.Name)}),
		grpc.StreamInterceptor(s.service.identifyStream), grpc.MaxHeaderListSize(maxHeaders),
	)
	older := wire.OxiaClient_ServiceDesc
	older.ServiceName = olderName
	s.grpc.RegisterService(metered(wire.OxiaClient_ServiceDesc), s.service)
	s.grpc.RegisterService(metered(older), s.service)
	answers := health.NewServer() // that of the empty name is SERVING from the start
	answers.SetServingStatus(readyName, grpc_health_v1.HealthCheckResponse_SERVING)
	s.grpc.RegisterService(metered(grpc_health_v1.Health_ServiceDesc), answers)
	s.serving.Go(func() { _ = s.grpc.Serve(s.conns) }) // ends with Close only
	return s
}

// Match implements listen.Front. It recognizes the start of the HTTP/2 connection preface.
func (s *Server) Match(first []byte) bool { return string(first) == "PRI " }

// Open implements listen.Front. The grpc server accepts from s.conns, a listener that conn.Run feeds.
func (s *Server) Open(nc net.Conn, first []byte) listen.Session {
	c := &conn{Peeked: listen.Peeked{Conn: nc, First: first}, front: s, closed: make(chan struct{}), known: make(chan struct{}), who: s.service.gate.Who(nc)}
	if !s.service.gate.Guard().Stranger(c.who) {
		c.recognize()
	}
	c.peer, c.forwarding = nc.RemoteAddr().String(), make(chan struct{}, maxForwardedReads)
	c.account, c.arrivals = s.memory.open(c.cutOff), arrivals{left: prefaceLen}
	c.touch()
	return c
}

// Close implements listen.Front. It first ends the long-lived streams, for which a graceful stop
// would wait indefinitely. Other calls may finish until ctx ends and are aborted then.
func (s *Server) Close(ctx context.Context) error {
	s.service.close() // ends the streams that go on for ever
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.grpc.GracefulStop()
	}()
	var err error
	select {
	case <-done:
	case <-ctx.Done():
		err = ctx.Err()
		s.grpc.Stop()
		<-done
	}
	_ = s.conns.Close()
	s.serving.Wait()
	return err
}

// conn is a connection of grpc, and its Session.
type conn struct {
	listen.Peeked
	front  *Server
	last   atomic.Int64 // when something was read, in Unix nanoseconds
	once   sync.Once
	closed chan struct{}
	peer   string
	table  atomic.Int64 // the whole shardID of the last one that a request named; 0 before
	swept  sweptRanges

	who       *auth.Caller // by certificate or address
	slot      auth.Slot
	received  int           // bytes, counted up to strangerBytes
	known     chan struct{} // closed once somebody other than a stranger has used it
	knownOnce sync.Once

	forwarding chan struct{} // semaphore of maxForwardedReads

	account  *account
	arrivals arrivals // used by Read only
}

// cutOff closes the connection for holding too much memory. It is called with memory.mu held, which
// Close acquires too, so Close must run on another goroutine.
func (c *conn) cutOff(held int64) {
	log := c.front.log.WithFields(logrus.Fields{"remote": c.RemoteAddr().String(), "bytes_held": held})
	c.front.memory.throttle.Log(log, logrus.WarnLevel, "cut",
		"closing connection: memory is low, and the peer is sending too much at once or not reading its replies")
	go c.Close() // TLS may wait for the peer
}

func (c *conn) touch() { c.last.Store(time.Now().UnixNano()) }

// Read is called by grpc's single reader goroutine. It charges request bytes to the account as they
// arrive, because grpc buffers them before any handler sees them.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.Peeked.Read(b)
	c.touch()
	c.account.add(c.arrivals.count(b[:n]))
	if err == nil {
		err = c.count(n)
	}
	return n, err
}

func (c *conn) Close() error {
	err := c.Conn.Close()
	c.account.close()
	c.once.Do(func() { close(c.closed) })
	return err
}

// Run implements listen.Session: grpc does the work on its own goroutines.
func (c *conn) Run() {
	c.front.connections.Add(1)
	defer c.front.connections.Add(-1)
	if !c.front.conns.Put(c) {
		_ = c.Close()
	}
	<-c.closed
	c.front.service.gate.Guard().Vacate(&c.slot)
}

// Resting implements listen.Session. A connection counts as idle only after two ping intervals
// without input, which does not happen to a live client.
func (c *conn) Resting() time.Duration {
	if rest := time.Since(time.Unix(0, c.last.Load())); rest > 2*clientPing {
		return rest
	}
	return 0
}

// clientPing is how often clients ping.
const clientPing = 10 * time.Second

// Stop implements listen.Session: Close lets requests end.
func (c *conn) Stop() {}

// Abort implements listen.Session.
func (c *conn) Abort(listen.Reason) {
	_ = socket.Raw(c).Close() // so that Close cannot wait for the peer
	_ = c.Close()
}
