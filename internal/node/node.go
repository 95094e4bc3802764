// Package node holds the wiring that meta and replica servers share. From the configuration it
// builds the raft host, gossip, the client port and the pool of connections to other servers, all
// with the same TLS mode. The caller owns these parts and has to close them.
package node

import (
	"encoding/json"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/kerberos"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/discovery"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/version"
)

// Deps are what a server gets from its process.
type Deps struct {
	Log      *logrus.Entry
	Registry *prometheus.Registry // may be nil
	// Console is the handler of /console/; nil = none.
	Console http.Handler
	// Env is the network, clock and random source; the zero value is the real machine.
	Env env.Env
	// Fault interferes with outgoing raft messages, in tests only.
	Fault raft.Fault
	// Onebox is set for the servers of a onebox.
	Onebox Onebox
}

// Registerer is the registry as an interface, nil when there is none: a nil pointer in
// an interface is not nil.
func (d Deps) Registerer() prometheus.Registerer {
	if d.Registry == nil {
		return nil
	}
	return d.Registry
}

// Gatherer is Registerer for who reads the metrics.
func (d Deps) Gatherer() prometheus.Gatherer {
	if d.Registry == nil {
		return nil
	}
	return d.Registry
}

// Node is one server.
type Node struct {
	Config *config.Config
	Deps
	Trust Trust
	// Guard says who may do what. The role calls OpenGuard before it opens its port.
	Guard *auth.Guard
	// Peers are the nodes of the cluster, by address: some connections are kept for them.
	Peers admission.Nodes
	// Tasks records how the background work of the server fares.
	Tasks tasks.Board

	kerberos *kerberos.Acceptor // nil = off
}

// New makes a server that is not open yet.
func New(c *config.Config, d Deps) (*Node, error) {
	trust, err := OpenTrust(c.TLS)
	if err != nil {
		return nil, err
	}
	trust.env = d.Env
	tickets, err := openKerberos(c.Kerberos)
	if err != nil {
		return nil, err
	}
	if certs := trust.Certs; certs != nil {
		obs.GaugeFunc(d.Registerer(), "arion_certificate_end_timestamp_seconds",
			"Expiry time of this server's certificate, in Unix time.",
			func() float64 { return float64(certs.End().Unix()) })
		if err := certs.Trouble(); err != nil {
			d.Log.WithError(err).Warn("certificate")
		}
	}
	obs.Registered(d.Registerer(), authorityMetrics{trust.Certs})
	n := &Node{Config: c, Deps: d, Trust: trust, kerberos: tickets}
	obs.Registered(d.Registerer(), taskMetrics{&n.Tasks})
	return n, nil
}

func (n *Node) log(component string) *logrus.Entry { return n.Log.WithField("component", component) }

// Endpoint describes this server to the others. The number of its life is left out, since
// identity.Identity.Begin can assign it only once the raft log is open.
func (n *Node) Endpoint(role arion.NodeRole, id identity.Identity) *arion.NodeEndpoint {
	return &arion.NodeEndpoint{
		NodeID: int64(id.NodeID), Role: role, Boot: id.Boot,
		RPCAddress: n.Config.RPCAddress(), RaftAddress: n.Config.RaftAddress(), GossipAddress: n.Config.GossipAddress(),
		Version: version.Release, ReleaseLevel: version.Level, Zone: n.Config.Node.Zone,
	}
}

// OpenRaft opens a directory of raft groups. The role says which, how others find it and
// how often it syncs; the rest is the same for all.
func (n *Node) OpenRaft(o raft.Options) (*raft.Host, error) {
	r := &n.Config.Raft
	o.Cluster, o.Listen, o.Nodes, o.Fault = n.Config.Node.Cluster, n.Config.RaftListen(), &n.Peers, n.Fault
	o.Tick, o.ElectionTicks, o.HeartbeatTicks = r.Tick, r.ElectionTicks, r.HeartbeatTicks
	o.MaxInMemLogBytes, o.ReserveBytes = uint64(r.MaxInMemLog), uint64(n.Config.Replica.DiskLowWater)
	o.Env, o.Log, o.Registerer = n.Env, n.log("raft"), n.Registerer()
	if t := n.Trust; t.Certs != nil {
		o.Accept, o.Dial, o.PlainToo = t.Certs.NodeServer(), t.Dialer(), !t.Required()
	}
	o.LogTask = n.Tasks.Task(tasks.RaftLog, "")
	return raft.Open(o)
}

// OpenGossip joins the others. onMember may be nil.
func (n *Node) OpenGossip(self *arion.NodeEndpoint, onMember func(gossip.Member), onReport func(int64, []*arion.ReplicaReport, bool)) (*gossip.Gossip, error) {
	seeds, err := n.Config.GossipSeeds()
	if err != nil {
		return nil, err
	}
	o := gossip.Options{
		Endpoint: self, BindAddr: n.Config.GossipListen(), AdvertiseAddr: n.Config.GossipAddress(),
		Seeds: seeds, MoreSeeds: n.learntSeeds(), Cluster: n.Config.Node.Cluster,
		Env: n.Env, Log: n.log("gossip"), Registerer: n.Registerer(), Nodes: &n.Peers, OnMember: onMember, OnReport: onReport,
	}
	if t := n.Trust; t.Certs != nil {
		o.Keys, o.SendPlain, o.PlainToo = t.Certs.GossipKeys, !t.sends(), !t.Required()
	}
	return gossip.Open(o)
}

// Metas returns the addresses at which the meta servers may be: those that the server with these
// settings has stored in its directory, and the configured ones.
func Metas(cfg *config.Config) []string {
	return discovery.Open(cfg.Node.Dir, cfg.Meta.Servers).Addresses()
}

// learntSeeds returns a function that finds the gossip addresses of the meta servers that Metas finds.
// It runs in the background, so it works on a copy of the settings.
func (n *Node) learntSeeds() func() []string {
	configured := *n.Config
	return func() []string {
		cfg := configured
		cfg.Meta.Servers = Metas(&configured)
		seeds, _ := cfg.GossipSeeds() // the configured ones remain
		return seeds
	}
}

// Pool makes the connections to other servers.
func (n *Node) Pool() *rpc.Pool {
	return rpc.NewPool(rpc.PoolOptions{
		TLS: n.Trust.Dialer(), Dial: n.Env.DialPeer, Log: n.log("pool"), Registerer: n.Registerer(),
	})
}

// Port makes what serves the server's port.
func (n *Node) Port(mux *rpc.Mux, pages http.Handler, fronts ...listen.Front) *listen.Server {
	r := &n.Config.RPC
	_, anonymous := n.Config.AnonymousListen()
	return rpc.NewPort(rpc.Options{
		Mux: mux, TLS: n.Trust.Listener(), Guard: n.Guard, HTTP: n.guarded(pages), Fronts: fronts, Log: n.log("rpc"), Registerer: n.Registerer(), Nodes: &n.Peers,
		RefusePlain:   n.Trust.Mode == config.TLSOnly,
		Negotiate:     n.negotiation(),
		AnonymousPort: anonymous, AnonymousOffset: n.Config.TLS.AnonymousPortOffset,
		ThftHostPorts: r.ThftHostPorts, MaxConns: r.MaxConns,
		MaxInFlightPerConn: r.MaxInFlight, MaxInFlightBytes: int64(r.MaxInFlightBytes),
	})
}

// Commands are the remote commands of every role.
func (n *Node) Commands(role string) *remotecmd.Registry {
	r := remotecmd.New()
	r.Add(remotecmd.Command{Name: "server-info", Help: "version, commit and start time", Run: func([]string) (string, error) {
		return version.Info(role), nil
	}})
	r.Add(remotecmd.Command{Name: "config-dump", Help: "the effective settings", Run: func([]string) (string, error) {
		text, err := json.MarshalIndent(n.Config.Effective(), "", "  ")
		return string(text), err
	}})
	r.Add(tasksCommand(&n.Tasks))
	return r
}
