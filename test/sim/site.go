package sim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/cmd/arion/replica"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
)

// Settings that differ from the defaults, so that repairs and snapshots happen within a run.
const (
	repairDelay     = time.Minute
	snapshotEntries = 200
)

// connections is how many clients a site has, the operator's included. They are opened once, so
// they have to follow every change of names and meta servers.
const connections = 4

// A site is a cluster with its clients.
type site struct {
	*cluster.Cluster
	name       string
	began      time.Time
	clientHost *memnet.Host
	clients    [connections]*client.Client
	admin      *admin.Admin
	served     map[string]bool // the names that clients have used
	wrongClock atomic.Bool
	mishaps    atomic.Int32 // the faults of that kind in force
	delays     delays
	note       func(format string, args ...any) // adds a line to the journal

	mu        sync.Mutex
	servers   []string                // those that belong to it now, the oldest first
	reserved  map[string]bool         // what a fault or the operator is busy with
	engines   map[string]*faulty.Plan // by replica server
	tuning    *rand.Rand              // draws the settings of servers; nil if they are equal
	dismissed []string                // meta servers whose removal has been asked for
}

func (r *run) startSite(name string, metas, replicas int, changes ...func(*config.Config)) *site {
	s := &site{
		name: name, began: time.Now(), clientHost: r.world.Host("client"), note: r.note,
		served: map[string]bool{}, reserved: map[string]bool{}, engines: map[string]*faulty.Plan{},
	}
	if r.unequal {
		s.tuning = r.newRandom()
	}
	var zones []string
	if r.zones && name == "a" {
		zones = zoneNames
	}
	s.Cluster = r.world.Start(cluster.Options{
		Name: name, Metas: metas, Replicas: replicas, Zones: zones, RoundTrip: zoneTrip, Log: serverLog(),
		Change: func(server string, c *config.Config) {
			c.Meta.ReplaceAfter, c.Raft.SnapshotEntries = repairDelay, snapshotEntries
			s.tune(server, c)
			for _, change := range changes {
				change(c)
			}
		},
		Deps: func(server string, deps *replica.Deps) { r.equip(deps, s.engine(server)) },
	})
	s.Log().AddHook(failOnPanic{r.t})
	s.servers = s.Names()
	for i := range s.clients {
		s.clients[i] = cluster.Connect(r.t, s.Metas(), s.clientOptions(i)...)
	}
	s.admin = admin.New(s.clients[operator])
	r.sites[name] = s
	return s
}

// secondSite starts the second cluster when it is first needed.
func (r *run) secondSite() *site {
	if s := r.sites["b"]; s != nil {
		return s
	}
	return r.startSite("b", 1, 3)
}

// otherThan returns nil while there is only one cluster.
func (r *run) otherThan(s *site) *site {
	if s.name == "a" {
		return r.sites["b"]
	}
	return r.sites["a"]
}

// site returns the first cluster in place of one that has not been started.
func (r *run) site(name string) *site {
	if s := r.sites[name]; s != nil {
		return s
	}
	return r.sites["a"]
}

// backups is the location of the site's backups and archives.
func (s *site) backups() string { return "file:" + s.name }

// present lists the servers that belong to the site now, and whose names begin so.
func (s *site) present(prefix string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.servers), func(name string) bool { return !strings.HasPrefix(name, prefix) })
}

// Replicas lists the replica servers without those that were removed.
func (s *site) Replicas() []string { return s.present("replica") }

// MetaNames lists the meta servers without those that were removed.
func (s *site) MetaNames() []string { return s.present("meta") }

// Metas are the addresses of MetaNames.
func (s *site) Metas() (addrs []string) {
	for _, name := range s.MetaNames() {
		addrs = append(addrs, s.Addr(name))
	}
	return addrs
}

func (s *site) hosts(names []string) (all []*memnet.Host) {
	for _, name := range names {
		all = append(all, s.Host(name))
	}
	return all
}

// join adds a server, which stays reserved until it is released.
func (s *site) join(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.servers, s.reserved[name] = append(s.servers, name), true
}

func (s *site) leave(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.servers = slices.DeleteFunc(s.servers, func(other string) bool { return other == name })
}

// reserve returns those of the servers that nobody else is busy with. They have to be released.
func (s *site) reserve(names ...string) (got []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		if !s.reserved[name] && slices.Contains(s.servers, name) {
			got, s.reserved[name] = append(got, name), true
		}
	}
	return got
}

func (s *site) release(names ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		delete(s.reserved, name)
	}
}

// start starts those of the servers that do not run.
func (s *site) start(names ...string) error {
	for _, name := range names {
		if s.Running(name) {
			continue
		}
		if err := s.TryStop(name); err != nil { // completes a crash, so that nothing reads the settings
			return err
		}
		s.tune(name, s.Config(name))
		if err := s.TryRestart(name); err != nil && !s.rightlyRefuses(name, err) {
			return violated("starts", "%s of %s: %v", name, s.name, err)
		}
	}
	return nil
}

// dismiss notes that the operator removes a meta server from its group.
func (s *site) dismiss(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dismissed = append(s.dismissed, name)
}

// rightlyRefuses reports whether a server does not start because it has been removed while it was down.
func (s *site) rightlyRefuses(name string, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.dismissed, name) && strings.Contains(err.Error(), "was removed from the group")
}

// engine returns the faults of a replica server's storage engine.
func (s *site) engine(name string) *faulty.Plan {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.engines[name] == nil {
		s.engines[name] = &faulty.Plan{}
	}
	return s.engines[name]
}
