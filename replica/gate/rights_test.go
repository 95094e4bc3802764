package gate_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/changefeed"
	"github.com/arionkv/arion/replica/inbound"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
)

// The table is that of docs/operating/security.md: what can reveal a record needs the right to read it.
func TestRightsOfEveryOperation(t *testing.T) {
	both, _ := linked(t, gatetest.Options{Follows: true})
	n := both.leader
	for op := range load.Ops {
		reads := slices.Contains([]load.Op{load.Get, load.TTL, load.MultiGet, load.BatchGet, load.SortKeyCount, load.GetScanner, load.Scan}, op)
		blind := slices.Contains([]load.Op{load.Put, load.MultiPut, load.Remove, load.MultiRemove}, op)
		for user, may := range map[string]bool{"bob": reads, "dan": blind, "ada": true} {
			p := put(user, "a", "v").but(func(p *probe) { p.Op = op })
			forwarded := p.tryOnce(both.origin)
			for way, err := range map[string]error{"here": p.at(t, n).err, "forwarded": forwarded, "asked": n.Gate.Allows(p.Who, op, gatetest.Table)} {
				require.Equal(t, !may, errors.Is(err, kv.ErrForbidden), "%v of %s, %s: %v", op, user, way, err)
			}
		}
	}
	require.ErrorIs(t, put("dan", "a", "v").but(func(p *probe) { p.Needs = acl.Drop }).at(t, n).err, kv.ErrForbidden)
}

func TestForbiddenTableLooksLikeAMissingOne(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true, DiskFull: true, Envs: map[string]string{setting.DenyClients: "standby*all"}})
	answers := func(user string, table int32) []error {
		who, f := gatetest.User(user), gatetest.Follow(user, feed.Position{})
		f.Table = table
		_, changes := changefeed.Read(t.Context(), n.Gate, f)
		all := []error{changes, n.Gate.Allows(who, load.Get, table)}
		for _, p := range []*probe{get(user, "a"), put(user, "a", "v"), count(user).but(func(p *probe) { p.Model = setting.ModelBins })} {
			p.Table = table
			all = append(all, p.at(t, n).err)
		}
		n.Inbound.Duplicate(who, table, 0, 5, nil, func(d inbound.Duplicated, err error) {
			require.Zero(t, d)
			all = append(all, err)
		})
		n.Inbound.DuplicateFromPegasus(who, table, 0, nil, func(err error) { all = append(all, err) })
		return all
	}
	for user, want := range map[string]error{"eve": kv.ErrUnknown, "nobody": kv.ErrForbidden} {
		hidden := answers(user, gatetest.Table)
		require.Equal(t, answers(user, 77), hidden, user)
		for i, err := range hidden {
			require.ErrorIs(t, err, want, "%s, way %d", user, i)
		}
	}
}

// Clients take "forbidden" for final, and would give up on a server that has just started.
func TestNothingIsForbiddenBeforeTheRulesAreKnown(t *testing.T) {
	n := node(t, gatetest.Options{Follows: true})
	p := put("nobody", "a", "v")
	for _, want := range []error{kv.ErrForbidden, kv.ErrUnknown} {
		require.Equal(t, errors.Is(want, kv.ErrForbidden), errors.Is(p.tryOnce(n), kv.ErrForbidden))
		for i, err := range []error{n.Gate.Knows(p.Who, "t"), n.Gate.Hidden(p.Who), n.Gate.AllowsSet(p.Who, acl.Read, "t", nil)} {
			require.Equal(t, want, kv.Class(err), i)
		}
		n.Rules.Store(nil)
	}
}

func TestRightsOnSets(t *testing.T) {
	both, _ := linked(t, gatetest.Options{Follows: true, Envs: map[string]string{setting.ModelName: "bins"}})
	n := both.leader
	for set, may := range map[string]bool{"apples": true, "secrets": false, "": false} {
		for _, op := range []load.Op{load.Get, load.Scan, load.Put} {
			p := put("ada", "secret", "v").but(func(p *probe) { p.Op, p.Model, p.Set = op, setting.ModelBins, []byte(set) })
			forwarded := p.tryOnce(both.origin)
			for _, err := range []error{p.at(t, n).err, forwarded, n.Gate.AllowsSet(p.Who, acl.Write, "t", p.Set)} {
				require.Equal(t, !may, errors.Is(err, kv.ErrForbidden), "%v in %q: %v", op, set, err)
			}
		}
	}
	for user, want := range map[string]error{"ada": kv.ErrNotLeader, "bob": kv.ErrForbidden} {
		monitor := put(user, "", "").but(func(p *probe) { p.Model, p.AnySet = setting.ModelBins, true })
		require.ErrorIs(t, monitor.tryOnce(both.origin), want, user)
	}
}
