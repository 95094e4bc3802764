package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"strings"

	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/test/bench/peer"
	"github.com/arionkv/arion/test/bench/rig"
)

// entrant is a contestant of Peers that is yet to start.
type entrant struct {
	name            string
	servers, shards int
}

func (e entrant) String() string { return e.name }

var entrants = []entrant{
	{"redis-always", 1, 0}, {"redis-everysec", 1, 0}, {"kvrocks", 1, 0}, {"etcd-1", 1, 0}, {"etcd-3", 3, 0},
	{"arion-1", 1, 0}, {"arion-3", 3, 0}, {"arion-3-2", 3, 2}, {"arion-3-64", 3, 64}, {"former-3", 3, 0},
}

type shape struct{ connections, inFlight int }

func parseShape(word string) ([]shape, error) {
	var s shape
	_, err := fmt.Sscanf(word, "%d:%d", &s.connections, &s.inFlight)
	if err != nil || s.connections < 1 || s.inFlight < s.connections {
		return nil, fmt.Errorf("%q is not like 4:512, with a call for each connection", word)
	}
	return []shape{s}, nil
}

type peers struct {
	*contest
	entrants  []entrant
	sizes     []int
	shapes    []shape
	workloads []string
}

// Peers compares Arion with what a user would pick instead, with the same keys, values, calls in flight and durability.
// Kvrocks takes part if it is installed, and syncs its one copy.
func Peers(l *rig.Lab) func(context.Context) error {
	p := &peers{contest: newContest(l, 3, "3").withFormer()}
	p.tolerant, l.Operands = true, "out"
	names := "redis-* etcd-* arion-?"
	if rig.Find("kvrocks") == nil {
		names = "redis-* kvrocks etcd-* arion-?"
	}
	rig.List(l, &p.entrants, "contestants", names, fmt.Sprintf("some of %v, whose numbers are servers and shards", entrants), rig.Among(entrants...))
	rig.List(l, &p.sizes, "sizes", "128 1024", "bytes of a value", number)
	rig.List(l, &p.shapes, "loads", "1:1 50:50 4:512", "connections:calls in flight", parseShape)
	rig.List(l, &p.workloads, "workloads", "get set", "what to run; the peers know only these two", rig.Among(bench.WorkloadNames()...))
	l.Env("contestants", "sizes", "loads", "workloads")
	return func(ctx context.Context) error {
		return cmp.Or(p.measure(ctx), p.finish(ctx, "redis-server", "kvrocks", "etcd"))
	}
}

func (p *peers) start(ctx context.Context, e entrant) (*rig.Cluster, error) {
	o := sharing(p.Arion, e.servers, rig.Table{Name: "bench", Shards: e.shards, Partitions: max(8, e.shards)})
	program, variant, _ := strings.Cut(e.name, "-")
	switch program {
	case "redis":
		return p.Redis(variant)
	case "kvrocks":
		return p.Kvrocks(program, "--rocksdb.write_options.sync", "yes")
	case "etcd":
		return p.Etcd(e.servers)
	case "former":
		if p.former == "" {
			return nil, errors.New("-former must name its program")
		}
		o.Arion = p.former
	}
	return p.Start(ctx, o)
}

func (p *peers) measure(ctx context.Context) error {
	var all []contestant
	for _, e := range p.entrants {
		servers, err := p.start(ctx, e)
		switch {
		case err != nil:
			return fmt.Errorf("%s: %w", e, err)
		case servers.Meta != "":
			all = append(all, byArion(e.name, servers, "bench"))
		case strings.HasPrefix(e.name, "etcd"):
			all = append(all, byPeer(e.name, peer.Etcd, 0, servers.Addrs...))
		default:
			all = append(all, byPeer(e.name, peer.Redis, 0, servers.Addrs...))
		}
	}
	for _, p.size = range p.sizes {
		log.Printf("values of %d bytes", p.size)
		if err := p.fill(ctx, 4, 512, all); err != nil {
			return err
		}
		if err := p.play(ctx, p.rows(all)...); err != nil {
			return err
		}
	}
	return nil
}

func (p *peers) rows(all []contestant) (rows []row) {
	for _, s := range p.shapes {
		for _, workload := range p.workloads {
			name := fmt.Sprintf("%s, %d B, %d conn, %d in flight", workload, p.size, s.connections, s.inFlight)
			rows = append(rows, row{name, p.load(workload, s.connections, s.inFlight), all})
		}
	}
	return rows
}
