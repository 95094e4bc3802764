// Package gossip tells every node which other nodes are alive and what their replicas are doing.
// Membership and failure detection come from hashicorp/memberlist; the replica reports ride on its
// messages.
//
// All of it is only a hint. It may start a repair or direct a request to a leader, but it never
// decides who owns data. Malformed input is counted and dropped.
//
// A member's name consists of its node id and its boot counter. A restarted node is therefore a new
// member, and never conflicts with its former self even if its address has changed.
//
// A changed report takes three paths, from the fastest to the most reliable:
//
//	tellMetas   one UDP packet straight to each meta server
//	broadcast   UDP packets to random members, which pass on what is new to them
//	LocalState  the periodic exchange of everything with one random member, over TCP
//
// members.go and reports.go hold the state, codec.go its encoding, and delegate.go the callbacks
// from memberlist. transport.go and plausible.go protect the port from hostile peers.
package gossip

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/resolver"
	"github.com/arionkv/arion/internal/retry"
)

// These settings tune memberlist. A node is suspected after it misses a probe round (0.5 s, of
// which 0.3 s are the wait for a direct ack), and declared dead suspicionMult rounds later. That
// makes 1.5 to 2 s for up to ten nodes, and grows with the logarithm of their number. A node that
// is itself slow stretches its probe rounds by a factor of up to awareness, so that it accuses
// others later. A false death is cheap, since data moves only after a confirmation over RPC.
const (
	probeInterval  = 500 * time.Millisecond
	probeTimeout   = 300 * time.Millisecond
	suspicionMult  = 3
	awareness      = 8
	gossipInterval = 100 * time.Millisecond // a report crosses ten nodes in two or three of these
	gossipFanout   = 3
	pushPull       = 7 * time.Second // whole state with one random node; heals what packets lost
	// toTheDead is how long a dead member still gets gossip, which lets it refute its death.
	toTheDead = 30 * time.Second
	// streamTimeout bounds dialling, and each step of an exchange over TCP.
	streamTimeout   = 3 * time.Second
	seedInterval    = 3 * time.Second       // the seeds and the keys are looked at this often
	rejoinInterval  = time.Second           // seeds that are not members are tried again this often
	firstRejoin     = 25 * time.Millisecond // and sooner at first, since they often start together with this node
	packetSize      = 1400                  // fits an Ethernet frame
	handoffDepth    = 1024                  // packets waiting to be handled; beyond, memberlist drops
	maxQueuedDeltas = 4096                  // reports waiting to be broadcast; the oldest go first, push-pull brings them later
)

// Member is a node as gossip sees it.
type Member struct {
	Endpoint *arion.NodeEndpoint
	Alive    bool
}

// Options of Open.
type Options struct {
	Endpoint      *arion.NodeEndpoint // this node; its encoding must fit in 512 bytes
	BindAddr      string              // host:port, UDP and TCP; port 0 picks one
	AdvertiseAddr string              // empty: BindAddr
	Seeds         []string            // gossip addresses to join through; may contain this node
	MoreSeeds     func() []string     // those that became known later; may be nil
	Cluster       string              // packets of another cluster are dropped
	// Keys returns the encryption keys, of 16, 24 or 32 bytes. The first is used for sending, and
	// all are tried on what arrives. It is called every few seconds, so that keys can be rotated
	// without a restart. If it is nil, nothing is encrypted.
	Keys func() [][]byte
	// SendPlain and PlainToo let a running cluster turn encryption on in steps. The first sends
	// without encryption, and the second also accepts unencrypted messages.
	SendPlain, PlainToo bool

	Env        env.Env // supplies the network; the zero value is the real one
	Log        *logrus.Entry
	Registerer prometheus.Registerer // may be nil
	Nodes      *admission.Nodes      // is told the addresses of members; may be nil

	// OnMember is called when a member joins, changes or dies. OnReport is called with another
	// node's reports: with full set they replace all earlier ones, otherwise they are changes. Both
	// may be nil. They run concurrently on memberlist's goroutines and must not block. The values
	// may be kept but not modified. A report may arrive after its node has died.
	OnMember func(Member)
	OnReport func(nodeID int64, reports []*arion.ReplicaReport, full bool)
}

// Gossip is one node's membership in the cluster. It is safe for concurrent use.
type Gossip struct {
	opts      Options
	log       *logrus.Entry
	list      *memberlist.Memberlist
	transport *transport
	queue     *memberlist.TransmitLimitedQueue
	ring      *memberlist.Keyring // nil: plain
	members   members
	reports   reports
	metrics   *metrics
	meta      atomic.Pointer[[]byte] // this node's encoded endpoint

	cancel context.CancelFunc
	done   sync.WaitGroup
	closed sync.Once
	quiet  atomic.Bool // closing: memberlist goes on complaining about its closed socket
}

// logWriter passes memberlist's lines on until this node closes.
type logWriter struct {
	g   *Gossip
	out io.Writer
}

func (w logWriter) Write(line []byte) (int, error) {
	if w.g.quiet.Load() {
		return len(line), nil
	}
	return w.out.Write(line)
}

// Open binds the address and starts joining in the background. Unreachable seeds are no error, so
// the nodes of a cluster may start in any order. OnMember is called for this node itself before
// Open returns.
func Open(o Options) (*Gossip, error) {
	if o.Log == nil {
		o.Log = obs.Discard()
	}
	if o.Endpoint == nil || o.Endpoint.NodeID == 0 {
		return nil, errors.New("gossip: no node id")
	}
	g := &Gossip{opts: o, log: o.Log, metrics: newMetrics(o.Registerer)}
	if err := g.setEndpoint(o.Endpoint); err != nil {
		return nil, err
	}
	g.reports.init(o.Endpoint.NodeID, o.Endpoint.Boot, &g.members)
	conf, err := g.config()
	if err != nil {
		return nil, err
	}
	g.queue = &memberlist.TransmitLimitedQueue{NumNodes: g.members.count, RetransmitMult: conf.RetransmitMult}
	if g.transport, err = g.listen(conf.BindAddr, conf.BindPort); err != nil {
		return nil, fmt.Errorf("gossip on %s: %w", o.BindAddr, err)
	}
	conf.Transport, conf.BindPort = g.transport, g.transport.port()
	if g.list, err = memberlist.Create(conf); err != nil {
		return nil, errors.Join(fmt.Errorf("gossip on %s: %w", o.BindAddr, err), g.transport.Shutdown())
	}
	if err := g.learnPort(); err != nil {
		return nil, errors.Join(err, g.list.Shutdown())
	}
	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	g.done.Go(func() { g.joinLoop(ctx) })
	return g, nil
}

// config translates the options for memberlist, and creates g.ring if there are keys.
func (g *Gossip) config() (*memberlist.Config, error) {
	conf := memberlist.DefaultLANConfig()
	conf.Name = memberName(g.opts.Endpoint.NodeID, g.opts.Endpoint.Boot)
	conf.Label = g.opts.Cluster
	conf.ProbeInterval, conf.ProbeTimeout = probeInterval, probeTimeout
	conf.SuspicionMult, conf.AwarenessMaxMultiplier = suspicionMult, awareness
	conf.GossipInterval, conf.GossipNodes, conf.GossipToTheDeadTime = gossipInterval, gossipFanout, toTheDead
	conf.PushPullInterval, conf.TCPTimeout = pushPull, streamTimeout
	conf.UDPBufferSize, conf.HandoffQueueDepth = packetSize, handoffDepth
	conf.EnableCompression = false // states are varints already; LZW costs more CPU than it saves bytes
	if g.opts.Keys != nil {
		keys := g.opts.Keys()
		if len(keys) == 0 {
			return nil, errors.New("gossip: no keys")
		}
		var err error
		if g.ring, err = memberlist.NewKeyring(keys, keys[0]); err != nil {
			return nil, fmt.Errorf("gossip keys: %w", err)
		}
		conf.Keyring, conf.GossipVerifyOutgoing, conf.GossipVerifyIncoming = g.ring, !g.opts.SendPlain, !g.opts.PlainToo
	}
	conf.Logger = log.New(logWriter{g, obs.MemberlistLogWriter(g.log)}, "", 0)
	conf.Delegate = (*delegate)(g)
	conf.Events = (*events)(g)
	conf.Alive = (*alive)(g)
	var err error
	if conf.BindAddr, conf.BindPort, err = hostPort(g.opts.BindAddr); err != nil {
		return nil, err
	}
	if g.opts.AdvertiseAddr != "" && g.opts.AdvertiseAddr != g.opts.BindAddr {
		if conf.AdvertiseAddr, conf.AdvertisePort, err = hostPort(g.opts.AdvertiseAddr); err != nil {
			return nil, err
		}
	}
	return conf, nil
}

func splitHostPort(addr string) (string, uint16, error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, fmt.Errorf("gossip address %q: %w", addr, err)
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("gossip address %q: %w", addr, err)
	}
	return host, uint16(port), nil
}

// hostPort splits this node's own address and resolves its host, since memberlist takes only IP addresses. It
// may block on DNS.
func hostPort(addr string) (string, int, error) {
	host, port, err := splitHostPort(addr)
	if host == "" {
		return "", int(port), err
	}
	ips, err := net.LookupHost(host) // returns an IP address as it is
	if err != nil || len(ips) == 0 {
		return "", 0, fmt.Errorf("gossip address %q: %w", host, err)
	}
	return ips[0], int(port), nil
}

// setEndpoint stores the endpoint as the bytes that other nodes get.
func (g *Gossip) setEndpoint(e *arion.NodeEndpoint) error {
	b := appendEndpoint(nil, e)
	if len(b) > memberlist.MetaMaxSize {
		return fmt.Errorf("gossip: this node's addresses, version and zone take %d bytes, but the limit is %d", len(b),
			memberlist.MetaMaxSize)
	}
	g.meta.Store(&b)
	return nil
}

// learnPort tells the others the port that the system picked, when none was given.
func (g *Gossip) learnPort() error {
	if _, port, _ := splitHostPort(g.opts.BindAddr); port != 0 {
		return nil
	}
	e := *g.opts.Endpoint
	e.GossipAddress = g.Addr()
	if err := g.setEndpoint(&e); err != nil {
		return err
	}
	return g.list.UpdateNode(streamTimeout)
}

// Addr is the address that this node advertises.
func (g *Gossip) Addr() string { return g.list.LocalNode().Address() }

// joinLoop keeps contacting the seeds that are not live members, and reloads the keys. It runs
// until Close because memberlist forgets dead members: after a long network partition, the two
// sides would otherwise never talk again.
func (g *Gossip) joinLoop(ctx context.Context) {
	var joining sync.Map // the seeds that are being contacted; one that does not answer delays no other
	backoff := retry.Backoff{Min: firstRejoin}
	for ctx.Err() == nil {
		backoff.Max = seedInterval
		g.rekey()
		for _, seed := range g.absentSeeds() {
			backoff.Max = rejoinInterval
			if _, busy := joining.LoadOrStore(seed, nil); !busy {
				g.done.Go(func() {
					defer joining.Delete(seed)
					g.join(ctx, seed)
				})
			}
		}
		backoff.Wait(ctx)
	}
}

func (g *Gossip) join(ctx context.Context, seed string) {
	addrs, err := resolveSeed(ctx, seed)
	if err == nil && !g.members.addresses()[addrs[0]] {
		_, err = g.list.Join(addrs)
	}
	if err != nil {
		g.metrics.failedJoins.Inc()
		g.log.WithError(err).WithField("seed", seed).Debug("cannot reach gossip seed")
	}
}

// resolveSeed returns the numeric addresses of a seed. memberlist would resolve a name itself, but without a cache or a
// deadline.
func resolveSeed(ctx context.Context, seed string) ([]string, error) {
	host, port, err := splitHostPort(seed)
	if err != nil {
		return nil, err
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return []string{netip.AddrPortFrom(ip, port).String()}, nil
	}
	answer := resolver.Shared.Prompt(ctx, "ip", host)
	if len(answer.IPs) == 0 {
		return nil, answer.Err
	}
	addrs := make([]string, len(answer.IPs))
	for i, ip := range answer.IPs {
		addrs[i] = netip.AddrPortFrom(ip, port).String()
	}
	return addrs, nil
}

// absentSeeds returns the seeds that are not the address of a live member. It resolves no names, so join checks again.
func (g *Gossip) absentSeeds() []string {
	seeds := slices.Clone(g.opts.Seeds)
	if g.opts.MoreSeeds != nil {
		seeds = slices.Compact(slices.Sorted(slices.Values(append(seeds, g.opts.MoreSeeds()...))))
	}
	there := g.members.addresses()
	return slices.DeleteFunc(seeds, func(seed string) bool { return there[seed] })
}

// Members returns every node heard of, this one included, the alive ones first.
func (g *Gossip) Members() []Member { return g.members.all() }

// EachReport calls f with the latest report of every known replica, in no particular order. It
// holds the mutex of the reports, so f must be quick and must not call back into g. f must not
// modify the report. Nodes known to be dead are left out.
func (g *Gossip) EachReport(f func(nodeID int64, r *arion.ReplicaReport)) { g.reports.each(f) }

// SetReports gives the state of all replicas of this node, replacing what was given before. A replica whose state, term or
// leader changed is told to the others at once; the rest goes with the next exchange of whole states. The reports must
// not be changed afterwards.
func (g *Gossip) SetReports(full []*arion.ReplicaReport) {
	changed, seq := g.reports.setOwn(full)
	g.metrics.sentDeltas.Add(float64(len(changed)))
	self := g.opts.Endpoint
	for len(changed) > 0 {
		msg, n := packDelta(self.NodeID, self.Boot, seq, changed)
		for _, r := range changed[:n] {
			g.broadcast(delta{node: self.NodeID, boot: self.Boot, seq: seq, report: r})
		}
		g.tellMetas(msg)
		changed = changed[n:]
	}
}

// tellMetas sends a delta straight to the meta servers: a packet each, which beats the epidemic by some hundred
// milliseconds where it matters most. A lost one is made up for by the broadcast.
func (g *Gossip) tellMetas(msg []byte) {
	for _, to := range g.members.metas() {
		if err := g.list.SendToAddress(to, msg); err != nil {
			g.metrics.failedSends.Inc()
		}
	}
}

// Leave tells the others that this node goes on purpose, waiting at most timeout for the word to get out. That it did not is
// no error: when a whole cluster stops there is nobody left to hear it.
func (g *Gossip) Leave(timeout time.Duration) error {
	if err := g.list.Leave(timeout); err != nil {
		g.log.WithError(err).Debug("gossip leave message was not confirmed")
	}
	return nil
}

// Close stops everything and frees the port. It does not say goodbye: see Leave.
func (g *Gossip) Close() error {
	var err error
	g.closed.Do(func() {
		g.cancel()
		g.quiet.Store(true)
		err = g.list.Shutdown()
		g.done.Wait()
	})
	return err
}
