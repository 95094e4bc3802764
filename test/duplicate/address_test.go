package duplicate

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/memnet"
)

// balancer forwards new connections to one address. Open connections stay where they are.
type balancer struct {
	addr string

	mu     sync.Mutex
	target string
}

func startBalancer(t *testing.T, host *memnet.Host) *balancer {
	l, err := host.Listen("tcp", ":34601")
	require.NoError(t, err)
	t.Cleanup(host.Crash)
	b := &balancer{addr: l.Addr().String()}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			go b.forward(t, host, in)
		}
	}()
	return b
}

func (b *balancer) forward(t *testing.T, host *memnet.Host, in net.Conn) {
	defer in.Close()
	b.mu.Lock()
	target := b.target
	b.mu.Unlock()
	out, err := host.Dial(t.Context(), "tcp", target)
	if err != nil {
		return
	}
	go func() {
		defer out.Close()
		_, _ = io.Copy(out, in)
	}()
	_, _ = io.Copy(in, out)
}

func (b *balancer) pointAt(target string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.target = target
}

// redirected is a sender whose duplication goes through a balancer to the cluster first.
type redirected struct {
	*balancer
	t                     *testing.T
	sender, first, second *side
}

func withBalancer(t *testing.T, test func(*testing.T, *redirected)) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		r := &redirected{balancer: startBalancer(t, w.Host("balancer")), t: t}
		r.sender = startIn(t, w, "sender", 1, 2)
		r.first = startIn(t, w, "first", 1, 1)
		r.second = startIn(t, w, "second", 1, 1)
		r.pointAt(r.first.MetaList())
		r.shell("dup add t --to " + r.addr)
		r.sender.set("before", "", "v", 0)
		r.requireSendsTo(r.first)
		test(t, r)
	})
}

func (r *redirected) shell(line string) string {
	r.t.Helper()
	stdout, stderr, status := r.sender.Shell(r.t.Context(), strings.Fields(line)...)
	require.Zero(r.t, status, stderr)
	return stdout
}

// requireSendsTo checks that a cluster has all records, and that dup ls names it.
func (r *redirected) requireSendsTo(to *side) {
	r.t.Helper()
	equal(r.t, r.sender, to)
	time.Sleep(10 * time.Second)
	want := fmt.Sprintf("follows,,%d", to.Connect().ClusterID())
	require.Contains(r.t, r.shell("dup ls t -o csv --columns state,trouble,cluster_id"), want)
}

func (r *redirected) requireLacks(s *side, hashKey string) {
	r.t.Helper()
	_, err := s.table.Get(r.t.Context(), []byte(hashKey), nil)
	require.ErrorIs(r.t, err, client.ErrNotFound)
}

func (r *redirected) restartSender() {
	r.sender.Stop("replica1")
	r.sender.Restart("replica1")
}

// redirectWhileStopped points the address at the second cluster while the first is down, confirms the
// second, and then starts the first.
func (r *redirected) redirectWhileStopped() {
	for _, name := range r.first.Names() {
		r.first.Stop(name)
	}
	r.pointAt(r.second.MetaList())
	time.Sleep(time.Minute)
	r.requireLacks(r.second, "before")
	require.Contains(r.t, r.shell("dup ls -o csv --columns state"), "stopped")
	r.shell("dup move t " + r.addr)
	r.requireSendsTo(r.second)
	for _, name := range r.first.Names() {
		r.first.Restart(name)
	}
	r.first.WaitReady()
}

func TestRestartedSenderStaysWhereTheAddressLeads(t *testing.T) {
	withBalancer(t, func(_ *testing.T, r *redirected) {
		r.redirectWhileStopped()
		r.restartSender()
		r.sender.set("after", "", "v", 0)
		r.requireSendsTo(r.second)
		r.requireLacks(r.first, "after")
	})
}

func TestSenderReturnsToItsFormerClusterOnlyIfConfirmed(t *testing.T) {
	withBalancer(t, func(_ *testing.T, r *redirected) {
		r.redirectWhileStopped()
		r.sender.Stop("replica1")
		r.pointAt(r.first.MetaList())
		r.sender.Restart("replica1")
		r.sender.set("after", "", "v", 0)
		time.Sleep(time.Minute)
		r.requireLacks(r.first, "after")
		r.shell("dup move t " + r.addr)
		r.requireSendsTo(r.first)
		r.requireLacks(r.second, "after")
	})
}

func TestNewDuplicationGoesWhereTheAddressLeadsNow(t *testing.T) {
	withBalancer(t, func(t *testing.T, r *redirected) {
		ctx, key := t.Context(), []byte("key")
		for name, s := range map[string]*side{"first": r.first, "sender": r.sender} {
			_, err := s.admin.CreateTable(ctx, "u", admin.CreateOptions{Replicas: 1})
			require.NoError(t, err)
			require.NoError(t, s.Connect().Table("u").Set(ctx, key, []byte(name), nil))
		}
		r.pointAt(r.second.MetaList())
		r.shell("dup add u --to " + r.addr)
		there := r.second.Connect().Table("u")
		r.second.Eventually("the copy", func() error {
			_, err := there.Get(ctx, key, []byte("sender"))
			return err
		})
		_, err := r.first.Connect().Table("u").Get(ctx, key, []byte("sender"))
		require.ErrorIs(t, err, client.ErrNotFound)
	})
}

func TestSenderStopsWhileTwoClustersCouldBeTheReceiver(t *testing.T) {
	for name, resolve := range map[string]func(*redirected) *side{
		"the address is corrected": func(r *redirected) *side {
			r.pointAt(r.first.MetaList())
			return r.first
		},
		"dup move": func(r *redirected) *side {
			r.shell("dup move t " + r.first.MetaList())
			return r.first
		},
		"dup rm and dup add": func(r *redirected) *side {
			r.shell("dup rm t")
			r.shell("dup add t --to " + r.addr)
			return r.second
		},
	} {
		t.Run(name, func(t *testing.T) {
			withBalancer(t, func(t *testing.T, r *redirected) {
				r.pointAt(r.second.MetaList())
				time.Sleep(5 * time.Second)
				r.sender.set("after", "", "v", 0)
				time.Sleep(5 * time.Second)
				r.restartSender()
				time.Sleep(90 * time.Second)
				r.requireLacks(r.first, "after")
				r.requireLacks(r.second, "before")
				why := fmt.Sprintf("now points to cluster %d", r.second.Connect().ClusterID())
				require.Contains(t, r.shell("dup ls -o json"), why)
				require.Contains(t, r.shell("doctor -o json"), why)
				r.requireSendsTo(resolve(r))
			})
		})
	}
}

func TestRestartedSenderFindsItsClusterWhenTheAddressIsDead(t *testing.T) {
	withBalancer(t, func(t *testing.T, r *redirected) {
		r.pointAt("nowhere")
		r.restartSender()
		r.sender.set("after", "", "v", 0)
		r.requireSendsTo(r.first)
		require.NotContains(t, r.shell("dup ls -o csv"), "cluster_id", "scripts read this format by position")
	})
}
