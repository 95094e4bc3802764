package admin_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// twoClusters has a table temp that is sent to far, where it never catches up.
type twoClusters struct {
	*admin.Admin
	near, far *fakekv.Cluster
	dial      client.Option
	found     admin.Duplication
}

func onTwoClusters(t *testing.T, test func(*testing.T, twoClusters)) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		ctx, o := t.Context(), fakekv.Options{Listen: n.Listen}
		s := twoClusters{near: fakekv.Start(t, o), far: fakekv.Start(t, o), dial: client.WithDialer(n.Dial)}
		s.near.CreateTable("temp", 2)
		s.near.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Reply: &base.String{V: "[]"}})
		s.Admin = must(admin.Open(ctx, s.near.Metas(), s.dial))
		defer func() { require.NoError(t, s.Close()) }()
		require.NoError(t, s.AddDuplication(ctx, must(s.PlanDuplication(ctx, "temp", admin.Destination{Metas: s.far.Metas()})), s.dial))
		s.found = must(s.FindDuplication(ctx, "temp", nil, ""))
		test(t, s)
	})
}

func (s twoClusters) switchWithin(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return errOf(s.Switch(ctx, s.found, admin.SwitchOptions{There: []client.Option{s.dial}}))
}

// The fake ignores the id in a request, as Apache Pegasus does.
func TestDuplicationOfAReplacedTableIsRefused(t *testing.T) {
	onTwoClusters(t, func(t *testing.T, s twoClusters) {
		ctx := t.Context()
		planned := must(s.PlanDuplication(ctx, "temp", admin.Destination{Metas: s.far.Metas(), Table: "second"}))
		s.near.DropTable("temp")
		s.near.CreateTable("temp", 2)
		require.NoError(t, s.SetEnvs(ctx, "temp", s.found.Table.Envs)) // so that only the id differs
		for _, err := range []error{
			s.AddDuplication(ctx, planned, s.dial), s.PauseDuplication(ctx, s.found, true), s.RemoveDuplication(ctx, s.found),
			s.MoveDuplication(ctx, s.found, []string{"a:1"}), s.switchWithin(ctx, time.Minute),
			s.DropTable(ctx, "temp", admin.DropOptions{ID: s.found.Table.ID}),
		} {
			require.ErrorIs(t, err, client.ErrTableReplaced)
			require.NotErrorIs(t, err, admin.ErrHalfSwitched)
		}
		require.Equal(t, s.found.Table.Envs, must(s.GetTable(ctx, "temp")).Envs)
		require.EqualValues(t, 1, s.far.Count(frame.RPCCreateApp), "only temp was created there")
	})
}

func TestSwitchSeesWhatHasChangedSinceFind(t *testing.T) {
	pause := func(ctx context.Context, s twoClusters) error { return s.PauseDuplication(ctx, s.found, true) }
	remove := func(ctx context.Context, s twoClusters) error { return s.RemoveDuplication(ctx, s.found) }
	deny := func(ctx context.Context, s twoClusters) error {
		return s.SetEnvs(ctx, "temp", map[string]string{setting.DenyClients: "reconfig*write"})
	}
	for name, tc := range map[string]struct {
		change func(context.Context, twoClusters) error
		after  time.Duration // the start of the switch
		want   error
	}{
		"paused":                  {pause, 0, client.ErrInvalidArgument},
		"removed":                 {remove, 0, client.ErrNotFound},
		"denied":                  {deny, 0, admin.ErrDenialSet},
		"paused during the wait":  {pause, time.Second, admin.ErrState},
		"removed during the wait": {remove, time.Second, client.ErrNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			onTwoClusters(t, func(t *testing.T, s twoClusters) {
				changed, began := make(chan error, 1), time.Now()
				if change := func() { changed <- tc.change(t.Context(), s) }; tc.after == 0 {
					change()
				} else {
					time.AfterFunc(tc.after, change)
				}
				err := s.switchWithin(t.Context(), time.Minute)
				require.NoError(t, <-changed)
				require.ErrorIs(t, err, tc.want)
				require.NotErrorIs(t, err, admin.ErrHalfSwitched)
				require.Less(t, time.Since(began), tc.after+time.Second)
			})
		})
	}
}

func TestSwitchIsHalfDoneOnlyIfWritesAreDenied(t *testing.T) {
	onTwoClusters(t, func(t *testing.T, s twoClusters) {
		err := s.switchWithin(t.Context(), time.Minute)
		require.ErrorIs(t, err, admin.ErrCannotTakeOver)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NotErrorIs(t, err, admin.ErrHalfSwitched)

		require.NoError(t, s.SetEnvs(t.Context(), "temp", map[string]string{setting.DenyClients: "standby*write"}))
		require.ErrorIs(t, s.switchWithin(t.Context(), time.Minute), admin.ErrHalfSwitched)
	})
}

func TestSwitchNamesTheIndexesThatAreMissingThere(t *testing.T) {
	onTwoClusters(t, func(t *testing.T, s twoClusters) {
		ctx := t.Context()
		far := must(admin.Open(ctx, s.far.Metas(), s.dial))
		defer func() { require.NoError(t, far.Close()) }()
		const both = `[{"name":"both","paths":["a"]},`
		require.NoError(t, far.SetEnvs(ctx, "temp", map[string]string{setting.RecordIndexesName: both + `{"name":"unlike","paths":["b"]}]`}))
		require.NoError(t, s.SetEnvs(ctx, "temp", map[string]string{
			setting.RecordIndexesName: both + `{"name":"unlike","paths":["c"]},{"name":"later","paths":["d"]}]`,
		}))
		said := ""
		s.Admin = s.With(admin.Options{Progress: func(text string) { said += text + "\n" }})
		require.ErrorIs(t, s.switchWithin(ctx, time.Minute), admin.ErrCannotTakeOver)
		require.Contains(t, said, `lacks the index "unlike"`)
		require.Contains(t, said, `lacks the index "later"`)
		require.NotContains(t, said, `"both"`)
	})
}

func TestArgumentsThatCannotBeRight(t *testing.T) {
	onTwoClusters(t, func(t *testing.T, s twoClusters) {
		ctx := t.Context()
		errs := []error{
			s.Restore(ctx, nil, true), s.Restore(ctx, &admin.RestorePlan{}, true), s.RestartNode(ctx, s.near.Node(0).Addr(), nil),
			errOf(s.CompareTables(ctx, s.found.Table, nil, s.found.Table, admin.CompareOptions{})),
			s.PauseDuplication(ctx, must(s.PlanDuplication(ctx, "temp", admin.Destination{Metas: []string{"a:1"}})), true),
		}
		for _, metas := range [][]string{nil, {""}, {"127.0.0.1"}, {"a:1", "b:"}} {
			errs = append(errs, errOf(s.PlanDuplication(ctx, "temp", admin.Destination{Metas: metas})), s.MoveDuplication(ctx, s.found, metas))
		}
		for _, d := range []admin.Duplication{{}, {Table: s.found.Table, To: s.found.To}} {
			errs = append(errs, s.AddDuplication(ctx, d, s.dial), s.PauseDuplication(ctx, d, true), s.RemoveDuplication(ctx, d),
				errOf(s.Switch(ctx, d, admin.SwitchOptions{There: []client.Option{s.dial}})))
		}
		for i, err := range errs {
			require.ErrorIs(t, err, client.ErrInvalidArgument, i)
		}
		require.Empty(t, new(admin.RestorePlan).Report())
		require.Equal(t, s.found.Table.Envs, must(s.GetTable(ctx, "temp")).Envs)
	})
}

func TestRenamedTableIsNeitherDroppedNorCompared(t *testing.T) {
	onTwoClusters(t, func(t *testing.T, s twoClusters) {
		ctx, stale := t.Context(), s.found.Table
		require.NoError(t, s.RenameTable(ctx, "temp", "kept"))
		require.ErrorContains(t, s.DropTable(ctx, "temp", admin.DropOptions{ID: stale.ID}), `now called "kept"`)
		kept := must(s.GetTable(ctx, "kept"))
		s.near.CreateTable("temp", 2)
		require.ErrorIs(t, errOf(s.CompareTables(ctx, stale, s.Admin, kept, admin.CompareOptions{})), client.ErrTableReplaced)
		require.ErrorIs(t, errOf(s.CompareTables(ctx, kept, s.Admin, stale, admin.CompareOptions{})), client.ErrTableReplaced)
	})
}

func TestDuplicationToItselfIsNotPlanned(t *testing.T) {
	onTwoClusters(t, func(t *testing.T, s twoClusters) {
		require.ErrorContains(t, errOf(s.PlanDuplication(t.Context(), "temp", admin.Destination{Metas: s.near.Metas()})),
			"duplicated to itself")
		require.NoError(t, errOf(s.PlanDuplication(t.Context(), "temp", admin.Destination{Metas: s.near.Metas(), Table: "second"})))
	})
}

func TestRestartSaysWhatItWaitedFor(t *testing.T) {
	onTwoClusters(t, func(t *testing.T, s twoClusters) {
		s.near.Meta(0).Stop()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := s.RestartNode(ctx, s.near.Node(0).Addr(), func() error { return nil })
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "until every shard is healthy")
	})
}
