//go:build linux

package zones

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/rig"
)

const table = "t"

// prepare makes a table with leaders on all servers, and gives the servers time to measure the network.
func (s *site) prepare(ctx context.Context) error {
	if err := s.create(ctx, table, 8); err != nil {
		return err
	}
	_, err := s.untilServed(ctx, zoneNames...)
	return cmp.Or(err, rig.Sleep(ctx, 10*time.Second))
}

// untilServed waits until the clients of some zones can write to all shards within a second.
func (s *site) untilServed(ctx context.Context, zones ...string) (seconds float64, _ error) {
	return until(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		var puts errgroup.Group
		for _, zone := range zones {
			for n := range 64 {
				puts.Go(func() error { return s.clients[zone].Table(table).Set(ctx, load.HashKey(nil, n), nil, load.Value(100)) })
			}
		}
		return puts.Wait()
	})
}

func (s *site) doctorSays(ctx context.Context, text string) error {
	said, err := s.shell(ctx, "doctor --watch_for 0")
	if err != nil { // a critical finding makes it fail
		said = err.Error()
	}
	return mentions(said, text)
}

// cutLink takes the worse case, in which the meta leader is at one end.
func (s *site) cutLink(ctx context.Context) error {
	if err := s.prepare(ctx); err != nil {
		return err
	}
	facts, err := s.admin.ClusterInfo(ctx)
	if err != nil {
		return err
	}
	end := "a"
	if facts.Get("primary_meta_server") == s.metas[1].address() {
		end = "b"
	}
	s.net.Cut(end, "c")
	took, err := s.untilServed(ctx, zoneNames...)
	if err != nil {
		return err
	}
	s.row("a link is cut: all zones are served after", "≤ 10 s", "%.1f s", took)
	return s.doctorSays(ctx, "the link between zones "+end+" and c is cut")
}

// lostZones follows the runbook, and repeats no command.
func (s *site) lostZones(ctx context.Context) error {
	if err := s.prepare(ctx); err != nil {
		return err
	}
	s.net.Cut("a", "c")
	s.net.Cut("b", "c")
	for _, v := range s.servers() {
		if v.Zone != "c" {
			v.Stop()
		}
	}
	if err := s.doctorSays(ctx, "were not checked"); err != nil {
		return err
	}
	began, survivor := time.Now(), s.metas[2]
	survivor.Stop()
	if _, err := s.run(ctx, survivor.Host, "meta", "recover", "--config", survivor.config(), "--yes"); err != nil {
		return err
	}
	if err := s.launch(survivor); err != nil {
		return err
	}
	if err := survivor.process.AwaitText("meta server started"); err != nil {
		return err
	}
	if _, err := s.shell(ctx, "shard recover all --yes"); err != nil {
		return err
	}
	if _, err := s.untilServed(ctx, "c"); err != nil {
		return err
	}
	s.row("two zones are lost: the runbook takes", "no second try", "%.0f s", time.Since(began).Seconds())
	return nil
}

// spread cuts a zone off beyond the repair delay, at level steady.
func (s *site) spread(ctx context.Context) error {
	for _, line := range []string{"table create t --envs storage.shards=4", "cluster level steady --yes", "cluster settings replica_repair_delay 2s --yes"} {
		if _, err := s.shell(ctx, line); err != nil {
			return err
		}
	}
	whole := func() error {
		said, err := s.shell(ctx, "cluster status")
		return cmp.Or(err, mentions(said, "every shard has all"))
	}
	const warning = "its loss would leave shards without a majority"
	s.net.Cut("a", "b")
	s.net.Cut("a", "c")
	if _, err := until(ctx, func() error { return cmp.Or(s.doctorSays(ctx, warning), whole()) }); err != nil {
		return err
	}
	s.net.Heal()
	took, err := until(ctx, func() error {
		if s.doctorSays(ctx, warning) == nil {
			return errors.New("one zone still holds a majority")
		}
		return whole()
	})
	if err == nil {
		s.row("a lost zone returns: `doctor` warns until the spread is repaired, after", "at level `steady`", "%.0f s", took)
	}
	return err
}

func (s *site) slowServer(ctx context.Context) error {
	if err := s.prepare(ctx); err != nil {
		return err
	}
	slow := s.replicas[0]
	relieved := func() error {
		shards, err := s.admin.Shards(ctx, table)
		if slices.ContainsFunc(shards, func(q admin.Shard) bool { return q.Leader == slow.address() }) {
			return errors.New("the slow server leads")
		}
		return err
	}
	for i := 1; i < len(s.replicas) && relieved() == nil; i++ {
		slow = s.replicas[i]
	}
	s.net.Delay(slow.Host, 250*time.Millisecond)
	took, err := until(ctx, relieved)
	if err != nil {
		return err
	}
	s.row("a server is delayed by 250 ms: it leads nothing after", "≤ 15 s", "%.1f s", took)
	// An election may have taken its leaders before the meta servers have judged it.
	_, err = until(ctx, func() error { return s.doctorSays(ctx, "its network is slow") })
	return cmp.Or(err, rig.Sleep(ctx, s.length), relieved())
}
