package command

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/shell/cli"
)

// rulesSent applies the changes that the shell has sent, as the meta servers would.
func (s *testShell) rulesSent() *acl.Rules {
	rules := new(acl.Rules)
	for _, text := range s.asked("access.change") {
		change, err := acl.ParseChange(text)
		require.NoError(s.t, err)
		rules, err = rules.With(change)
		require.NoError(s.t, err, text)
	}
	return rules
}

// administers runs changes of the rules, and puts them in force.
func (s *testShell) administers(lines ...string) *acl.Rules {
	s.says("access.change", "")
	for _, line := range lines {
		s.ok(line)
	}
	rules := s.rulesSent()
	s.says("access.show", rules.Text())
	s.says("whoami", `{"user":"root","asked":true}`)
	return rules
}

func TestGrants(t *testing.T) {
	scenario(t, "give no more than they name", func(t *testing.T, s *testShell) {
		s.administers("grant ada reader 'shop*'", "grant ada writer orders --part 'eu:*'", "grant olga operator")
		for _, question := range []string{"ada read shop2", "ada do write on orders --part eu:7", "olga do control"} {
			require.Equal(t, "yes", s.ok("can "+question))
		}
		for _, question := range []string{"ada write shop2", "ada read", "ada write orders", "ada write orders --part us:7", "olga read shop", "eve list"} {
			require.Equal(t, "no", s.ends(ExitNotFound, "can "+question))
		}
	})
	scenario(t, "are not needed on an unsecured cluster, but can be tested", func(t *testing.T, s *testShell) {
		s.administers("grant ada reader")
		require.Equal(t, "no", s.ends(ExitNotFound, "can anonymous read t"))
		s.says("whoami", `{}`)
		require.Equal(t, "yes (this cluster does not check rights)", s.ok("can anonymous read t"))
		require.Equal(t, "yes", s.ok("can ada read t"))
		s.Printer.Quiet = false
		require.Contains(t, s.ends(ExitNotFound, "can ada write t"), "does not check rights yet")
	})
	scenario(t, "take their table from --table", func(t *testing.T, s *testShell) {
		s.administers("grant ada reader --table a", "grant bob reader")
		s.ok("can ada read a")
		s.ends(ExitNotFound, "can ada read b")
		s.rejects(map[string]string{"revoke bob reader --table a": "granted on all tables"})
		s.administers("revoke ada reader --table a", "revoke bob reader")
		s.ends(ExitNotFound, "can ada read a")
		s.ends(ExitNotFound, "can bob read a")
	})
	scenario(t, "are not revoked by --table while the rules are unreadable", func(t *testing.T, s *testShell) {
		s.administers("grant ada reader a", "grant ada reader")
		s.says("access.show", `{"denials":{}}`)
		require.Contains(t, s.ends(ExitFailed, "revoke ada reader --table a"), "older than the servers")
		s.ok("revoke ada reader a")
	})
	scenario(t, "are revoked one by one", func(t *testing.T, s *testShell) {
		s.administers("grant ada reader a", "grant ada reader b", "revoke ada reader a")
		s.ends(ExitNotFound, "can ada read a")
		s.ok("can ada read b")
		s.administers("user drop ada")
		s.ends(ExitNotFound, "can ada read b")
	})
	scenario(t, "of a newer server are not half understood", func(t *testing.T, s *testShell) {
		s.says("access.show", `{"denials":{}}`)
		require.Contains(t, s.ends(ExitFailed, "can ada read"), "older than the servers")
	})
}

func TestQuotaChangesOnlyWhatIsNamed(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		rules := s.administers("role set batch read", "role quota batch --reads 5 --writes 6 --bytes 7", "role quota batch --reads 0 --connections 8")
		role, _ := rules.Role("batch")
		require.Equal(t, acl.Quota{Writes: 6, Bytes: 7, Connections: 8}, role.Quota)
	})
}

func TestNetworksReplaceTheFormerOnes(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.administers("grant shop reader", "user from shop 10.1.0.0/16", "user from shop 10.2.0.7")
		require.Equal(t, "shop,10.2.0.7/32", s.cells("user,from", "user list"))
		require.Empty(t, s.administers("user from shop").Users["shop"].From)
	})
}

func TestSecretsStayInTheShell(t *testing.T) {
	scenario(t, "token", func(t *testing.T, s *testShell) {
		s.says("access.change", "")
		token := s.ok("token create shop")
		require.NotContains(t, s.asked("access.change")[0], token)
		require.Equal(t, []string{secrets.HashToken(token)}, s.rulesSent().Users["shop"].Tokens)
	})
	scenario(t, "a token that was not stored is not shown", func(t *testing.T, s *testShell) {
		s.says("access.change", "error: no leader")
		s.ends(ExitFailed, "token create shop")
		require.Empty(t, s.out.String())
	})
	scenario(t, "a password is asked for without echo, and must not be empty", func(t *testing.T, s *testShell) {
		t.Setenv(passwordEnv, "")
		s.types("would be echoed")
		s.Secret = func(string) (string, error) { return "", io.EOF }
		s.rejects(map[string]string{"user passwd ada": passwordEnv})
		require.Empty(t, s.asked("access.change"))
	})
}

func TestMistakesChangeNoRights(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"role set r read,fly":                      "fly",
			"role quota r":                             "no limit was given",
			"role quota r --reads 4294967296":          "--reads",
			"role quota r --reads x --writes 1":        "--reads",
			"role from r 10.0.0.0/33":                  "10.0.0.0/33",
			"user from u 10.0.0.1 somewhere":           "somewhere",
			"oidc set https://id a --authority ca.crt": "file:PATH",
			"token drop shop ''":                       "empty",
			"can ada do read in temp":                  "invalid arguments",
			"can ada read temp other":                  "invalid arguments",
			"can ada fly":                              "fly",
		})
		require.Empty(t, s.asked("access.change"))
	})
}

func TestTypingAPasswordHasNoTimeLimit(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		t.Setenv(passwordEnv, "")
		asked := 0
		s.Secret = func(string) (string, error) {
			asked++
			time.Sleep(2 * s.Timeout)
			return "correct horse", nil
		}
		rules := s.administers("user passwd ada --dry-run", "user passwd ada")
		require.Equal(t, 1, asked)
		require.NotEmpty(t, rules.Users["ada"].Password)
		require.NotContains(t, s.asked("access.change")[0], "horse")
	})
}

// An unset variable in a script must not widen a grant to the whole table.
func TestEmptyPartGrantsNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("access.change", "")
		s.rejects(map[string]string{"grant ada writer temp --part ''": "empty", "revoke ada writer temp --part=": "empty"})
		require.Empty(t, s.asked("access.change"))
	})
}

// A token is shown once. A format that left it out would make it useless.
func TestNewTokenIsPrintedInEveryFormat(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("access.change", "")
		for i, format := range []string{"table", "wide", "json", "jsonl", "csv", "yaml", "raw"} {
			s.ok("token create shop -o " + format)
			words := strings.Fields(strings.ReplaceAll(s.out.String(), `"`, " "))
			assert.Contains(t, cli.Mapped(words, secrets.HashToken), s.rulesSent().Users["shop"].Tokens[i], format)
		}
	})
}

func TestWhichTokensAreDropped(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("access.change", "")
		for i, id := range []string{"5e3a91c0", ""} {
			s.ok("token drop shop " + id)
			change, err := acl.ParseChange(s.asked("access.change")[i])
			require.NoError(t, err)
			require.Equal(t, acl.Change{Do: acl.DoDropTokens, User: "shop", Token: id}, change)
		}
	})
}

func TestWhoamiWarnsOfAnOpenCluster(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("whoami", `{"user":"ada","asked":true}`, `{"asked":true}`, `{"user":"ada"}`)
		require.Equal(t, "ada", s.ok("whoami"))
		require.Equal(t, acl.Anonymous, s.ok("whoami"))
		require.Contains(t, s.ok("whoami"), "does not check rights")
	})
}

// Whoever rotates tokens drops the first id of a user, so the ids keep their order of creation.
func TestListsOfUsersAndTokens(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		rules := s.administers("grant shop reader", "grant ada reader")
		shop := rules.Users["shop"]
		shop.Tokens, shop.Password = []string{"ff", "00"}, "the-hash"
		rules.Users["shop"] = shop
		s.says("access.show", rules.Text())

		require.Equal(t, "shop,ff shop,00", s.cells("user,id", "token list"))
		require.Equal(t, "ada,false,0 shop,true,2", s.cells("user,password,tokens", "user list"))
		require.NotContains(t, s.ok("user list -o json"), "the-hash")
	})
}

// Half a password would lock its user out.
func TestPasswordThatCouldNotBeReadIsNotSet(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		t.Setenv(passwordEnv, "")
		s.Secret = func(string) (string, error) { return "correct ho", io.ErrClosedPipe }
		s.ends(ExitUsage, "user passwd ada")
		require.Empty(t, s.asked("access.change"))
	})
}

// In a script the question would take the next command for the password.
func TestPasswordFromTheEnvironmentIsNotAskedFor(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		t.Setenv(passwordEnv, "correct horse")
		s.More = func(string) (string, error) { return "", errors.New("a line was read") }
		require.NotEmpty(t, s.administers("user passwd ada").Users["ada"].Password)
	})
}

// The answer "no" is for scripts to act on. It does not stop them, as a failure to ask does.
func TestMissingRightIsAnAnswer(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.administers("grant ada reader")
		require.Equal(t, true, s.object("can ada read temp")["allowed"])
		require.False(t, s.Stops(s.run("can ada write temp -o json")))
		require.Contains(t, s.out.String(), `"allowed":false`)

		s.says("access.show", "error: no leader")
		require.True(t, s.Stops(s.run("can ada write temp")))
	})
}
