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
