package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/idl/pegasus/code"
)

// The operations are those that package admin names.
func TestRefusalsNameOperations(t *testing.T) {
	files, err := filepath.Glob("../../client/admin/*.go")
	require.NoError(t, err)
	var source strings.Builder
	for _, file := range files {
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		source.Write(b)
	}
	for _, r := range refusals {
		for _, op := range strings.Fields(r.ops) {
			require.Contains(t, source.String(), `"`+op+`"`)
		}
	}
}

// Clusters of Pegasus have tables with any name; a hint is there to be pasted.
func TestAsWord(t *testing.T) {
	for text, want := range map[string]string{"usage_stat": "usage_stat", "a:b-c.d": "a:b-c.d", "a b": `"a b"`, "": `""`, "a;b": `"a;b"`, "a\nb": `"a\nb"`} {
		require.Equal(t, want, AsWord(text))
	}
}

func TestAdviceFitsTheRefusal(t *testing.T) {
	for c, advice := range map[fault.Code]string{fault.Unavailable: "repeat the command",
		fault.Invalid: "help cluster status", fault.Busy: "current operation has finished"} {
		f := failureOf(&admin.Refusal{Text: "no", Code: c}, "cluster status")
		require.Contains(t, f.Try, advice)
		require.Equal(t, ExitFailed, f.Exit)
	}
}

func TestEveryLackOfRightsExitsWith5(t *testing.T) {
	wrongPassword := fmt.Errorf("open client: %w: %w", client.ErrDenied, &code.Error{Code: code.Unauthenticated})
	for _, tc := range []struct {
		err        error
		cause, try string
	}{
		{&admin.Refusal{Text: "the user shop lacks the right grant", Code: fault.Denied}, "shop lacks", "with grant"},
		{&admin.Refusal{Text: "the user anonymous lacks the right grant", Code: fault.Denied},
			"anonymous lacks", "whoami shows"},
		{&admin.Error{Op: "list-nodes", Kind: client.ErrDenied, Code: code.ACLDeny}, "you lack the right list on the cluster", "with grant"},
		{&admin.Error{Op: "drop-table", Target: "users", Kind: client.ErrDenied, Code: code.ACLDeny}, "the right drop on the table users", "with grant"},
		{&admin.Error{Op: "query-table", Target: "users", Kind: client.ErrDenied, Code: code.ACLDeny}, "you lack a right", "with grant"},
		{&client.Error{Op: "incr", Table: "users", Kind: client.ErrDenied, Code: code.ACLDeny}, "the rights read and write on the table users", "with grant"},
		{&client.Error{Op: "set", Table: "users", Kind: client.ErrDenied, Code: code.ACLDeny}, "the right write on the table users", "with grant"},
		{wrongPassword, "do not accept this user", "user passwd"},
	} {
		f := failureOf(tc.err, "grant")
		require.Equal(t, ExitRefused, f.Exit, tc.err)
		require.Contains(t, f.Cause, tc.cause)
		require.Contains(t, f.Try, tc.try)
	}
}

func TestStorageErrorPointsToDoctor(t *testing.T) {
	f := failureOf(&client.Error{Kind: client.ErrStorage}, "get")
	require.Contains(t, f.Try, "doctor")
	require.Equal(t, ExitFailed, f.Exit)
}

func TestRejectedCertificateIsNotTakenForADeadServer(t *testing.T) {
	for cause, advice := range map[string]string{
		"remote error: tls: unknown certificate authority": "arion cert client",
		"connection refused": "is a meta server running",
	} {
		f := failureOf(fmt.Errorf("%w: %s", client.ErrUnavailable, cause), "whoami")
		require.Contains(t, f.Try, advice)
		require.Equal(t, "UNREACHABLE", f.Code)
		require.Equal(t, ExitUnreachable, f.Exit)
	}
}

func TestForgettingANodeWithReplicasSuggestsADrain(t *testing.T) {
	for text, drain := range map[string]bool{"node 2 holds a replica of 1.0": true, "db1:34801 is alive": false} {
		f := failureOf(&admin.Refusal{Text: text, Code: fault.WrongState}, "node forget")
		require.Equal(t, drain, strings.Contains(f.Try, "node drain"), text)
	}
}
