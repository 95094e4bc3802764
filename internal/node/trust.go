package node

import (
	"crypto/tls"
	"fmt"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/env"
	"github.com/arionkv/arion/internal/rpc"
)

// Trust is how a server proves itself to others, and they to it. The zero Trust does neither.
//
// The modes allow a running cluster to move to TLS in steps: servers first accept it, then also use
// it for their own connections, and finally require it.
type Trust struct {
	Certs *cert.Store // nil: nothing is encrypted
	Mode  string      // of config.TLS

	env       env.Env // in which Pool dials
	onlyTLS13 bool    // Listener refuses TLS 1.2
}

// OpenTrust reads the certificate that the settings name.
func OpenTrust(c config.TLS) (Trust, error) {
	if c.Certs == "" {
		return Trust{}, nil
	}
	store, err := cert.Open(c.Certs)
	switch {
	case err != nil:
		return Trust{}, fmt.Errorf("tls.certs: %w", err)
	case !store.Self().Node:
		return Trust{}, fmt.Errorf(
			"tls.certs: %s holds the certificate of the client %q; create a server certificate with `arion cert node`",
			c.Certs, store.Self().Name)
	case !store.ServesAndDials():
		return Trust{}, fmt.Errorf("tls.certs: the certificate in %s must have both the extended key usages serverAuth "+
			"and clientAuth, because servers also connect to each other; have it issued again with both", c.Certs)
	case len(store.GossipKeys()) == 0:
		return Trust{}, fmt.Errorf(
			"tls.certs: %s does not contain %s, the key that all nodes share: run `arion cert node` to add it", c.Certs,
			cert.GossipFile)
	}
	return Trust{Certs: store, Mode: c.Mode, onlyTLS13: c.MinVersion == config.TLSVersion13}, nil
}

// In returns t with Pool dialling in e.
func (t Trust) In(e env.Env) Trust {
	t.env = e
	return t
}

// Required says that nodes believe nobody who does not prove himself.
func (t Trust) Required() bool {
	return t.Certs != nil && (t.Mode == config.TLSRequire || t.Mode == config.TLSOnly)
}

// sends says that connections to other nodes are encrypted.
func (t Trust) sends() bool { return t.Certs != nil && t.Mode != config.TLSAccept }

// Dialer is how connections to other nodes begin; nil: plain.
func (t Trust) Dialer() *tls.Config {
	if !t.sends() {
		return nil
	}
	return t.Certs.Client()
}

// Listener ends TLS on the port for everybody; nil: nobody may begin with it.
func (t Trust) Listener() *tls.Config {
	switch {
	case t.Certs == nil:
		return nil
	case t.onlyTLS13:
		return t.Certs.Server()
	}
	return t.Certs.ServerWithTLS12()
}

// Pool makes connections to other servers that are used for a while only.
func (t Trust) Pool() *rpc.Pool {
	return rpc.NewPool(rpc.PoolOptions{TLS: t.Dialer(), Dial: t.env.DialPeer})
}

// PoolWithin is Pool for calls that must reach no server of another cluster; see rpc.PoolOptions.Cluster and
// RequireID.
func (t Trust) PoolWithin(cluster func() int64, requireID bool) *rpc.Pool {
	return rpc.NewPool(rpc.PoolOptions{TLS: t.Dialer(), Dial: t.env.DialPeer, Cluster: cluster, RequireID: requireID})
}
