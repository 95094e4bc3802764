//go:build linux

package records

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/rig"
)

// waitTimeout limits a call, and the wait for a server.
const waitTimeout = 2 * time.Minute

// server is the processes and the data of one store.
type server struct {
	*rig.Cluster // nil until it is started
	name         string
	lab          *rig.Lab
	launch       launcher
	base         *server                              // with which a further build is compared; may be nil
	settle       func(context.Context, *server) error // prepares the loaded data for reads; may be nil
	underTest    bool                                 // the ratios compare it with the others
	fresh        bool                                 // it has no data yet
	uncached     bool                                 // its table files are kept out of the page cache
	leastCached  float64
	table        *client.Table // of Arion, for callers that share a client

	mu      sync.Mutex
	clients []func() error // each closes one
}

// launcher starts the processes of a server in its lab, and sets its Cluster.
type launcher func(context.Context, *server) error

// newServer declares a server. Its data is kept under its name and that of the data set.
func (c *contest) newServer(name, dataSet string, launch launcher) *server {
	return &server{name: name, lab: c.Annex(filepath.Join(cmp.Or(c.keep, c.Dir), name+"-"+dataSet)), launch: launch, leastCached: 1}
}

// loadedMark is a file that exists once all data is loaded.
func (s *server) loadedMark() string { return filepath.Join(s.lab.Dir, "loaded") }

// start launches a server unless it runs. It discards the data of a load that was interrupted.
func (c *contest) start(ctx context.Context, s *server) error {
	if s.Cluster != nil {
		return nil
	}
	_, err := os.Stat(s.loadedMark())
	if s.fresh = os.IsNotExist(err); s.fresh {
		err = os.RemoveAll(s.lab.Dir)
	}
	if err == nil {
		s.lab.Dir, err = filepath.Abs(s.lab.Dir)
	}
	if err == nil {
		err = s.launch(ctx, s)
	}
	if s.Cluster != nil {
		c.servers = append(c.servers, s)
	}
	return err
}

// fill loads a server that has no data, and waits for the end of its background work.
func (s *server) fill(ctx context.Context, load func() error) error {
	if s.fresh {
		began := time.Now()
		if err := load(); err != nil {
			return fmt.Errorf("load: %w", err)
		}
		log.Printf("%s: loaded in %s", s.name, time.Since(began).Round(time.Second))
		s.fresh = false
	}
	if s.settle != nil {
		if err := s.settle(ctx, s); err != nil {
			return err
		}
	}
	return cmp.Or(s.rest(ctx, time.Second), os.WriteFile(s.loadedMark(), nil, 0o644))
}

// shortRest is the idle time that separates runs which write.
const shortRest = 100 * time.Millisecond

// rest waits until the server has been nearly idle for so long.
func (s *server) rest(ctx context.Context, quiet time.Duration) error {
	const idleCores = 0.15
	for end := time.Now().Add(waitTimeout); time.Now().Before(end); {
		if cores, err := s.IdleCPU(ctx, quiet); err != nil || cores < idleCores {
			return err
		}
	}
	return fmt.Errorf("%s is still busy after %s without calls", s.name, waitTimeout)
}

// awaitMerges waits until the server has stopped writing files.
func (s *server) awaitMerges(ctx context.Context) error {
	const quiet = 5 * time.Second // Arion merges for its readers after three seconds without a put
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	watch := s.Watch(false)
	defer watch.Stop()
	time.Sleep(rig.WatchInterval) // for its first sample
	if err := watch.AwaitRest(ctx, quiet); err != nil {
		return fmt.Errorf("wait for the end of merges: %w", err)
	}
	return nil
}

// keepCached reads the table files again if the page cache has lost some.
func (s *server) keepCached() {
	const nearlyAll = 0.97
	if !s.uncached && s.CachedShare() < nearlyAll {
		s.CacheTables()
	}
}

func (s *server) onClose(closeClient func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clients = append(s.clients, closeClient)
}

func (s *server) close() {
	for _, closeClient := range s.clients {
		_ = closeClient() // nothing is in flight
	}
	s.Close()
}

// socket is a connection for one call at a time.
type socket struct {
	net.Conn
	in  *bufio.Reader
	out []byte
}

// dial connects to the first of the server's addresses. The end of ctx interrupts calls.
func (s *server) dial(ctx context.Context) (*socket, error) {
	conn, err := net.Dial("tcp", s.Addrs[0])
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	s.onClose(conn.Close)
	return &socket{Conn: conn, in: bufio.NewReaderSize(conn, 32<<10)}, nil
}

// flush sends what has been appended to out.
func (s *socket) flush() error {
	_, err := s.Write(s.out)
	s.out = s.out[:0]
	return err
}

// eventually repeats f until it succeeds, for a server that is starting.
func eventually(ctx context.Context, f func() error) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	for {
		if err := f(); err == nil || rig.Sleep(ctx, 100*time.Millisecond) != nil {
			return err
		}
	}
}
