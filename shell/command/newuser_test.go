package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/test/skip"
)

func TestSlipsInAGrantGetANote(t *testing.T) {
	t.Setenv(passwordEnv, "correct horse")
	for line, want := range map[string]string{
		"grant shop writer temp":          "",
		"grant shop writer later":         "",
		"grant anonymous reader":          "",
		"grant group:sre operator":        "",
		"grant olga operator":             "note: the user olga is new\n",
		"grant shpo writer 'shop*'":       "if you meant shop, undo this with: user drop shpo",
		"token create shpo":               "if you meant shop",
		"user from shpo 10.0.0.1":         "if you meant shop",
		"grant shop writer temp --part a": "",
		"grant shop admin temp --part a":  "with --part the grant does not include create,metadata,control,grant",
		"grant shop writer tmep":          "there is no table tmep; did you mean temp?",
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.says("access.show", `{"users":{"shop":{}}}`)
			s.says("access.change", "")
			s.ok(line)
			require.Len(t, s.asked("access.change"), 1)
			require.Contains(t, s.errs.String(), want)
			require.Equal(t, want != "", strings.Contains(s.errs.String(), "note"))
		})
	}
}

func TestPasswordFromAPipe(t *testing.T) {
	skip.IfShort(t)
	t.Setenv(passwordEnv, "")
	simulate(t, func(t *testing.T, s *testShell) {
		s.Secret, s.More, s.Stdin = nil, nil, strings.NewReader("correct horse\r\nsomething else\n")
		rules := s.administers("user passwd ada")
		guard := auth.NewGuard(true, func() *acl.Rules { return rules })
		_, err := guard.Authorize(secrets.Basic("ada", "correct horse"), nil)
		require.NoError(t, err)
	})
}

func TestTokenWithoutAnAuthorityNamesTheFlag(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Close()
		s.Token = "arion_x"
		s.ends(ExitFailed, "ls")
		require.Contains(t, s.errs.String(), "--cert ca.crt")
	})
}
