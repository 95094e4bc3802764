//go:build linux

package zones

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/bench/rig"
	"github.com/arionkv/arion/test/zonenet"
)

var zoneNames = []string{"a", "b", "c"}

// waitTimeout bounds the wait for anything that should take seconds.
const waitTimeout = 90 * time.Second

// site has a meta server, two replica servers and a client in each zone. The operator is in c.
type site struct {
	arion, dir      string
	trip, length    time.Duration
	net             *zonenet.Network
	metas, replicas []*server
	hosts           map[string]*zonenet.Host // of the clients, by zone
	clients         map[string]*client.Client
	admin           *admin.Admin
}

type server struct {
	*zonenet.Host
	rig.Processes
	role    string
	process *rig.Process
}

func (v *server) address() string { return v.Addr.String() + ":29500" }
func (v *server) config() string  { return filepath.Join(v.Dir, "arion.toml") }

func newSite(l *rig.Lab, name string, trip, length time.Duration) *site {
	return &site{
		arion: l.Arion, dir: filepath.Join(l.Dir, name), trip: trip, length: length, net: zonenet.New(trip),
		hosts: map[string]*zonenet.Host{}, clients: map[string]*client.Client{},
	}
}

func (s *site) servers() []*server { return slices.Concat(s.metas, s.replicas) }

func (s *site) metaList() (addrs []string) {
	for _, v := range s.metas {
		addrs = append(addrs, v.address())
	}
	return addrs
}

func (s *site) addHosts() error {
	for _, role := range []string{"meta", "replica", "replica", "client"} {
		for _, zone := range zoneNames {
			h, err := s.net.AddHost(zone)
			if err != nil {
				return err
			}
			switch v := (&server{Host: h, Processes: rig.Processes{Dir: filepath.Join(s.dir, h.Addr.String())}, role: role}); role {
			case "meta":
				s.metas = append(s.metas, v)
			case "replica":
				s.replicas = append(s.replicas, v)
			default:
				s.hosts[zone] = h
			}
		}
	}
	return nil
}

func (s *site) start(ctx context.Context) error {
	if err := s.addHosts(); err != nil {
		return err
	}
	for _, v := range s.servers() {
		if err := s.launch(v); err != nil {
			return err
		}
	}
	_, err := until(ctx, func() error {
		listed, err := s.shell(ctx, "node list")
		for _, v := range s.replicas {
			err = cmp.Or(err, mentions(listed, v.address()))
		}
		return err
	})
	if err != nil {
		return err
	}
	for zone, h := range s.hosts {
		c, err := client.Open(ctx, s.metaList(), client.WithDialer(h.Dial))
		if err != nil {
			return err
		}
		s.clients[zone] = c
	}
	s.admin = admin.New(s.clients["c"])
	return nil
}

func (s *site) launch(v *server) error {
	settings := fmt.Sprintf("[node]\ndir = %q\nzone = %q\nmemory = \"1GB\"\n[rpc]\nlisten = %q\n"+
		"[meta]\nservers = [\"%s\"]\n[tls]\nmode = \"accept\"\n",
		filepath.Join(v.Dir, "data"), v.Zone, v.address(), strings.Join(s.metaList(), `", "`))
	if err := cmp.Or(os.MkdirAll(v.Dir, 0o755), os.WriteFile(v.config(), []byte(settings), 0o644)); err != nil {
		return err
	}
	return v.Do(func() (err error) {
		v.process, err = v.Launch(v.role, nil, s.arion, v.role, "--config", v.config())
		return err
	})
}

func (s *site) close() {
	for _, c := range s.clients {
		c.Close()
	}
	for _, v := range s.servers() {
		v.Stop()
	}
	s.net.Close()
}

// run is rig.Output for the program on a host.
func (s *site) run(ctx context.Context, h *zonenet.Host, args ...any) (output string, err error) {
	err = h.Do(func() error {
		out, _, err := rig.Output(ctx, s.arion, args...)
		output = string(out)
		return err
	})
	return output, err
}

func (s *site) shell(ctx context.Context, line string) (string, error) {
	args := []any{"--meta", strings.Join(s.metaList(), ","), "-o", "json"}
	for word := range strings.FieldsSeq(line) {
		args = append(args, word)
	}
	return s.run(ctx, s.hosts["c"], args...)
}

// create makes a table with settings of the form NAME=VALUE.
func (s *site) create(ctx context.Context, table string, shards int, settings ...string) error {
	_, err := s.shell(ctx, fmt.Sprintf("table create %s --envs %s", table, strings.Join(append(settings, fmt.Sprint("storage.shards=", shards)), ",")))
	return err
}

// until repeats check until it succeeds, and returns how many seconds that took.
func until(ctx context.Context, check func() error) (float64, error) {
	for began := time.Now(); ; {
		err := check()
		if err == nil || time.Since(began) > waitTimeout || rig.Sleep(ctx, 200*time.Millisecond) != nil {
			return time.Since(began).Seconds(), err
		}
	}
}

func mentions(output, text string) error {
	if !strings.Contains(output, text) {
		return fmt.Errorf("%q is missing from: %s", text, output)
	}
	return nil
}
