package rpc

import (
	"cmp"
	"crypto/tls"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
)

const (
	// defaultMaxPendingOut stops the reading of a connection whose peer lets this
	// much output wait: some of the largest values, enough to keep any network busy.
	defaultMaxPendingOut = 8 << 20

	// defaultFrameTimeout is how long a frame may take to arrive once its first
	// byte is here, and again for each minMove bytes of it. It never applies between
	// frames: clients keep idle connections for days. Those only give up their buffers.
	defaultFrameTimeout = 30 * time.Second

	// defaultWriteTimeout closes a connection that takes less than minMove bytes of
	// its replies for so long. Its peer is gone or hung.
	defaultWriteTimeout = 30 * time.Second
)

const (
	// minMove is the progress that a peer must make within frameTimeout or writeTimeout. While
	// memory is short, both timeouts shrink to hurry for connections that hold a notable amount.
	minMove = 64 << 10
	hurry   = time.Second

	// requestCost is the memory of a request beside its bytes: what handlers and this
	// package keep for it until it is answered.
	requestCost = 1 << 10

	// provenReaderBytes is how many bytes must have been written to a peer before it counts as reading its
	// replies, and may use more of the budget. It exceeds what the socket buffers on both sides
	// would absorb for a peer that never reads.
	provenReaderBytes = 16 << 20

	// lookEvery is how often a connection that is waited for and holds memory is
	// looked at.
	lookEvery = time.Second / 4

	// flushAfter bounds how long replies gather behind slow handlers of the same
	// burst, and flushBytes how much: a full socket buffer wins nothing by waiting.
	flushAfter = time.Millisecond
	flushBytes = 128 << 10
	// flushAloneBytes replaces flushBytes while one connection is all that the server reads. Its
	// client then works on the first replies while the rest are made, instead of the two taking
	// turns: a quarter more pipelined gets. With several connections it only adds system calls.
	flushAloneBytes = 16 << 10

	// unsentBytes wait in the system for a slow peer, and the rest here, where it is
	// counted. With less a fast one waits for us.
	unsentBytes = 256 << 10

	// writePiece is what one call writes at most.
	writePiece = 1 << 20

	// lingerTimeout bounds how long a connection whose peer stopped sending waits
	// for the replies of requests in flight. Peers that only half-close want
	// them; the others make the first write fail.
	lingerTimeout = 10 * time.Second

	// maxIdleOut is the output buffer an idle connection may keep.
	maxIdleOut = 64 << 10
)

// Options of a Server. Zero values mean the defaults: those of config.RPC, or above.
type Options struct {
	Mux        *Mux                  // required
	HTTP       http.Handler          // nil closes HTTP connections
	Fronts     []listen.Front        // of further protocols on the same port
	Log        *logrus.Entry         // nil discards
	Registerer prometheus.Registerer // nil keeps metrics unregistered

	// ThftHostPorts makes Request.HostPorts true for all THFT peers. Old go clients
	// cannot decode replies with these fields, so it is off, and the fields go to
	// those that show that they know them, see Request.KnowsHostPorts.
	ThftHostPorts bool

	// AnonymousPort is the local port for callers without proof, 0 if there is none. On every server
	// it is the rpc port plus AnonymousOffset.
	AnonymousPort, AnonymousOffset int

	TLS         *tls.Config      // nil: no connection may begin with TLS
	RefusePlain bool             // see listen.Options
	Guard       *auth.Guard      // nil: everybody may do everything
	Nodes       *admission.Nodes // some connections are kept for them; may be nil

	// Negotiate, if set, makes each connection's own handler of RPC_NEGOTIATION, in place of the Mux's.
	Negotiate func() Handler

	MaxConns int // of all protocols; beyond it idle ones are closed, or new ones refused
	// MaxInFlightPerConn requests may be unanswered before a connection is no longer read. More
	// lets one client fill larger batches, and take a larger share of the server.
	MaxInFlightPerConn int
	// MaxInFlightBytes bounds the requests and replies of all connections. With less, large ones
	// wait or are refused sooner.
	MaxInFlightBytes int64

	// See their defaults; only tests change them.
	maxPendingOut int
	frameTimeout  time.Duration
	writeTimeout  time.Duration
}

func (o Options) withDefaults() Options {
	if o.Log == nil {
		o.Log = obs.Discard()
	}
	configured := config.Default().RPC
	o.MaxConns = cmp.Or(o.MaxConns, configured.MaxConns)
	o.MaxInFlightPerConn = cmp.Or(o.MaxInFlightPerConn, configured.MaxInFlight)
	o.MaxInFlightBytes = cmp.Or(o.MaxInFlightBytes, int64(configured.MaxInFlightBytes))
	o.maxPendingOut = cmp.Or(o.maxPendingOut, defaultMaxPendingOut)
	o.frameTimeout = cmp.Or(o.frameTimeout, defaultFrameTimeout)
	o.writeTimeout = cmp.Or(o.writeTimeout, defaultWriteTimeout)
	return o
}
