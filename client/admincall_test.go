package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestAnInterruptedFunctionAdmitsItsAdministrativeChanges(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		a, envs := admin.New(s.tab.Client()), map[string]string{"default_ttl": "60"}
		s.reply(frame.RPCCLICall, &base.String{V: "OK"})
		s.Script(fakekv.Match{RPC: frame.RPCRenameApp}, 0, fakekv.Action{Disconnect: true})
		check := func(changes bool, want error, call func(context.Context) error) {
			t.Helper()
			for _, linger := range []time.Duration{0, time.Second} {
				ctx := within(t, time.Second)
				var got error
				d := client.AsyncOn(ctx, a.Client(), func(ctx context.Context) (int, error) {
					got = call(ctx)
					<-ctx.Done()
					time.Sleep(linger)
					return 0, ctx.Err()
				})
				err := errOf(d.Wait(ctx))
				<-d.Done()
				require.ErrorIs(t, got, want)
				require.ErrorIs(t, err, context.DeadlineExceeded)
				require.Equal(t, changes, client.IsUnknownOutcome(err))
			}
		}
		check(true, nil, func(ctx context.Context) error { return a.SetEnvs(ctx, "temp", envs) })
		check(true, nil, func(ctx context.Context) error { return errOf(a.SetLevel(ctx, admin.LevelSteady)) })
		check(true, nil, func(ctx context.Context) error { return errOf(a.MetaCommand(ctx, "node.drain", "1")) })
		check(true, client.ErrServer, func(ctx context.Context) error { return a.RenameTable(ctx, "temp", "new") })
		check(false, client.ErrTableNotFound, func(ctx context.Context) error { return a.SetEnvs(ctx, "absent", envs) })
		check(false, nil, func(ctx context.Context) error { return errOf(a.GetTable(ctx, "temp")) })
		check(false, nil, func(ctx context.Context) error { return errOf(a.Level(ctx)) })
		check(false, nil, func(ctx context.Context) error { return errOf(a.MetaCommand(ctx, "node.list")) })
	})
}

func TestNoAdministrativeChangeIsSentAfterItsContextHasEnded(t *testing.T) {
	_, tab := setup(t)
	a := admin.New(tab.Client())
	setTTL := func(ctx context.Context, ttl string) error {
		return a.SetEnvs(ctx, tab.Name(), map[string]string{"default_ttl": ttl})
	}
	require.NoError(t, setTTL(within(t, time.Minute), "60"))
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for want, ctx := range map[error]context.Context{client.ErrCanceled: cancelled, client.ErrTimeout: within(t, 0)} {
		err := setTTL(ctx, "1")
		require.ErrorIs(t, err, want)
		require.ErrorIs(t, err, ctx.Err())
		require.False(t, admin.IsUnknownOutcome(err), "%v", err)
	}
	require.Equal(t, "60", must(a.GetTable(within(t, time.Minute), tab.Name())).Envs["default_ttl"])
}
