package command

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/cli"
)

func TestFailureOfAdmin(t *testing.T) {
	for name, tc := range map[string]struct {
		err        admin.Error
		verb       string
		exit       int
		cause, try string
	}{
		"words of the server": {admin.Error{Op: "rename-table", Kind: admin.ErrTableExists, Code: code.AppExist, Hint: "the name is taken"}, "",
			ExitFailed, "the name is taken", "table show <table> shows its partitions, replicas and settings"},
		"no table": {admin.Error{Op: "get-table", Target: "t", Kind: client.ErrTableNotFound}, "", ExitNotFound,
			"there is no such table", "table list shows the tables"},
		"not offered": {admin.Error{Op: "diagnose", Kind: admin.ErrNotReady, Code: code.ServiceNotActive}, "",
			ExitFailed, "", "does not support"},
		"no leader": {admin.Error{Op: "list-tables", Kind: admin.ErrNotReady, Code: code.ServiceNotActive}, "",
			ExitUnreachable, "", "cluster metas lists the meta servers"},
		"silent node": {admin.Error{Op: "status", Target: "n1", Kind: client.ErrTimeout}, "", ExitUnreachable, "",
			"is the server at n1 running?"},
		"silent metas": {admin.Error{Op: "list-tables", Kind: client.ErrUnavailable, Cause: errors.New("refused")},
			"", ExitUnreachable, "refused", "are the meta servers running?"},
		"wrong env": {admin.Error{Op: "set-envs", Kind: client.ErrInvalidArgument, Code: code.InvalidParameters,
			Hint: "no number"}, "", ExitFailed, "no number", "envs list"},
		"no meta server": {admin.Error{Op: "list-tables", Kind: client.ErrNotSupported, Code: code.HandlerNotFound}, "",
			ExitFailed, "", cli.NotMeta},
		"proposal": {admin.Error{Op: "propose", Kind: client.ErrInvalidArgument, Code: code.InvalidParameters},
			"", ExitFailed, "the node is unknown", "node list"},
		"no room for a table": {admin.Error{Op: "create-table", Kind: client.ErrInvalidArgument,
			Code: code.InvalidParameters}, "", ExitFailed, "cannot place the table", "-r sets"},
		"not a table's name": {admin.Error{Op: "create-table", Kind: client.ErrInvalidArgument,
			Code: code.InvalidParameters, Hint: "no name"}, "", ExitFailed, "no name", ""},
		"no right": {admin.Error{Op: "list-tables", Kind: client.ErrDenied, Code: code.ACLDeny, Hint: "the user ada lacks the right list"}, "",
			ExitRefused, "ada", "with grant"},
		"never sent": {admin.Error{Op: "propose", Kind: client.ErrInvalidArgument, Cause: errors.New("no address")}, "",
			ExitUsage, "no address", ""},
		"in doubt": {admin.Error{Op: "drop-table", Kind: client.ErrTimeout, Unknown: true}, "", ExitInDoubt,
			"may have taken effect", "table list -s all"},
		"text that asks": {admin.Error{Op: "remote-command", Target: "m1", Kind: client.ErrTimeout, Unknown: true},
			"cluster status", ExitUnreachable, "", "is the server at m1 running?"},
		"text that changes": {admin.Error{Op: "remote-command", Target: "m1", Kind: client.ErrTimeout, Unknown: true},
			"node drain", ExitInDoubt, "may have taken effect", "check whether"},
	} {
		t.Run(name, func(t *testing.T) {
			f := cli.FailureOfAdmin(&tc.err, tc.verb)
			require.Equal(t, tc.exit, f.Exit)
			require.Contains(t, f.Cause, tc.cause)
			require.Contains(t, f.Try, tc.try)
		})
	}
}

func TestRefusalNamesTheUser(t *testing.T) {
	for identity, want := range map[string]string{
		`{"user":"ada","asked":true}`: "you are logged in as ada;",
		`{"asked":true}`:              "you are not logged in: set ARION_CERT",
		"error: no leader":            "whoami shows",
	} {
		scenario(t, want, func(t *testing.T, s *testShell) {
			s.says("whoami", identity)
			s.refuse(frame.RPCGet, code.ACLDeny.String())
			require.Contains(t, s.ends(ExitRefused, "get a b"), want)
		})
	}
}
