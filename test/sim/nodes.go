package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The procedures here are those of docs/operating.

// A cluster has from fewestReplicaServers, on which its tables fit, to mostReplicaServers.
const (
	fewestReplicaServers = 3
	mostReplicaServers   = 6
)

func (r *run) addNode(a args) error {
	s := r.site(a[0])
	if len(s.Replicas()) >= mostReplicaServers {
		return errSkipped
	}
	name := s.AddReplica()
	s.Config(name).Meta.Servers = s.Metas()
	return r.enlist(s, name)
}

// enlist starts a new server.
func (r *run) enlist(s *site, name string) error {
	s.join(name)
	defer s.release(name)
	return s.start(name)
}

// onNode reserves the replica server that a step names, so that no fault restarts it meanwhile.
func (r *run) onNode(a args, do func(s *site, name, addr string) error) error {
	s := r.site(a[0])
	all := s.Replicas()
	name := all[a.number(1)%len(all)]
	if len(s.reserve(name)) == 0 {
		return errSkipped
	}
	defer s.release(name)
	return do(s, name, s.Addr(name))
}

func (r *run) removeNode(a args) error {
	return r.onNode(a, func(s *site, name, addr string) error {
		if len(s.Replicas()) <= fewestReplicaServers {
			return errSkipped
		}
		if err := r.must(s, "node drain %s --wait", addr); err != nil {
			return err
		}
		shards, err := r.insist(s, "shard list")
		if err != nil {
			return err
		}
		if shards.mentions(addr) {
			return violated("success is true", "%s is drained, but: %v", addr, shards)
		}
		s.Stop(name)
		s.leave(name)
		r.sleep(2 * s.Config(name).Meta.SuspectAfter)
		return r.change(s, r.lists(s, "node list", addr, false), "node forget %s", addr)
	})
}

// lists returns the observation that the output of a command has a text, or that it has not.
func (r *run) lists(s *site, line, text string, want bool) func() (bool, error) {
	return func() (bool, error) {
		said := s.ask(r.ctx, "%s", line)
		if !said.ok() {
			return false, fmt.Errorf("%v", said)
		}
		return said.mentions(text) == want, nil
	}
}

func (r *run) restartNode(a args) error {
	return r.onNode(a, func(s *site, name, addr string) error {
		if err := r.must(s, "node drain %s --leaders --wait", addr); err != nil {
			return err
		}
		s.Stop(name)
		if err := s.start(name); err != nil {
			return err
		}
		return r.must(s, "node resume %s", addr)
	})
}

// replaceDisk loses a disk for good. It waits until all replicas are at work, so that no shard
// loses its majority.
func (r *run) replaceDisk(a args) error {
	if err := r.calm(); err != nil {
		return err
	}
	return r.onNode(a, func(s *site, name, addr string) error {
		r.disturb()()
		s.PowerOff(name)
		s.Wipe(name)
		s.Config(name).Meta.Servers = s.Metas()
		if err := s.start(name); err != nil {
			return err
		}
		r.sleep(s.Config(name).Meta.SuspectAfter)
		return r.within(commandTimeout, "command succeeds", func() error {
			// A server that held nothing has nothing to wait for.
			if said := r.shell(s, "node replace %s", addr); !said.ok() && r.whole(s) != nil {
				return fmt.Errorf("%v", said)
			}
			return nil
		})
	})
}

// replaceMetas replaces the oldest meta servers one by one. No running server or client is told.
// Only if a fault may have kept the other cluster from learning of them are its duplications given the new addresses.
func (r *run) replaceMetas(a args) error {
	s, began := r.site(a[0]), time.Now()
	for range min(a.number(1), len(s.MetaNames())) {
		if err := inOrder(func() error { return r.addMeta(s) }, func() error { return r.removeMeta(s, s.MetaNames()[0]) }); err != nil {
			return err
		}
	}
	if r.undisturbedFor() > time.Since(began)+serveBound {
		return nil
	}
	for _, sender := range r.sendersTo(s) {
		if err := r.redirect(sender, s); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) addMeta(s *site) error {
	name := s.AddMeta()
	addr, settings := s.Addr(name), &s.Config(name).Meta
	settings.Join, settings.Servers = true, append(s.Metas(), addr)
	return inOrder(
		func() error { return r.change(s, r.lists(s, "cluster metas", addr, true), "cluster add_meta %s", addr) },
		func() error { return r.enlist(s, name) },
		func() error { return r.awaitMeta(s, addr, "voting") },
	)
}

func (r *run) removeMeta(s *site, name string) error {
	addr := s.Addr(name)
	leaving := func() (bool, error) {
		state, err := r.metaState(s, addr)
		return state != "voting", err
	}
	s.dismiss(name)
	if err := r.change(s, leaving, "cluster remove_meta %s", addr); err != nil {
		return err
	}
	if err := r.awaitMeta(s, addr, "removed"); err != nil {
		return err
	}
	for len(s.reserve(name)) == 0 && sleep(r.ctx, callTimeout) {
		r.note("  waiting for a fault of %s to end", name)
	}
	s.leave(name)
	s.Stop(name)
	return nil
}

func (r *run) awaitMeta(s *site, addr, want string) error {
	return r.within(commandTimeout, "success is true", func() error {
		state, err := r.metaState(s, addr)
		if err == nil && state != want {
			err = fmt.Errorf("meta server %s is %q and not %s", addr, state, want)
		}
		return err
	})
}

func (r *run) metaState(s *site, addr string) (string, error) {
	said := s.ask(r.ctx, "cluster metas")
	i := slices.IndexFunc(said.Rows, func(row map[string]any) bool { return row["address"] == addr })
	if i < 0 {
		return "", fmt.Errorf("%s is not listed: %v", addr, said)
	}
	return strings.TrimSpace(fmt.Sprint(said.Rows[i]["state"])), nil
}

func (r *run) level(a args) error { return r.must(r.site(a[0]), "cluster level %s", a[1]) }
