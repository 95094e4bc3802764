package command

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"math"
	"math/big"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestNetworksOfARole(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.administers("role set batch read", "role from batch 10.1.0.0/16 ::1")
		require.Equal(t, `batch,read,"10.1.0.0/16, ::1/128"`, s.cells("role,rights,from", "role list --like batch"))
		s.ends(ExitUsage, "role from batch ''") // an empty variable must not open the role to all
		require.Contains(t, s.ok("role from batch --dry-run"), "everywhere")
		role, _ := s.administers("role from batch").Role("batch")
		require.Empty(t, role.From)
	})
}

func TestLargestQuota(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		role, _ := s.administers("role set batch read", "role quota batch --bytes 2147483647").Role("batch")
		require.EqualValues(t, math.MaxInt32, role.Quota.Bytes)
		s.rejects(map[string]string{"role quota batch --bytes 2147483648": "2147483647"})
	})
}

func TestIdentityProviderIsReplacedWhole(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, step := range []struct{ line, want string }{
			{"oidc set https://a shop --user_claim email --groups_claim teams", "https://a,shop,email,teams"},
			{"oidc set https://b store", "https://b,store,sub,groups"},
			{"oidc drop", ""},
		} {
			s.administers(step.line)
			require.Equal(t, step.want, s.cells("issuer,audience,user_claim,groups_claim", "oidc show"))
		}
	})
}

func TestRulesForCompletionNeverHoldUpThePrompt(t *testing.T) {
	for name, spoil := range map[string]func(*testShell){
		"denied":     func(s *testShell) { s.refuse(frame.RPCCLICall, "ERR_ACL_DENY") },
		"unreadable": func(s *testShell) { s.says("access.show", "{") },
		"hanging":    func(s *testShell) { s.kv.Meta(0).Pause() },
		"down":       func(s *testShell) { s.kv.Meta(0).Stop() },
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.administers("grant ada reader")
			require.Contains(t, s.KnownRules().Users, "ada")
			spoil(s)
			begin := time.Now()
			require.Empty(t, s.KnownRules().Users)
			require.Less(t, time.Since(begin), time.Second)
		})
	}
}

// The servers have no access to the administrator's files, so the certificate itself is sent.
func TestAuthorityOfAProviderTravelsWithTheRules(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		signer := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
		template := &x509.Certificate{SerialNumber: big.NewInt(1)}
		der, err := x509.CreateCertificate(nil, template, template, signer.Public(), signer)
		require.NoError(t, err)
		authority := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))

		const line = "oidc set https://id shop --authority file:ca.crt"
		s.rejects(map[string]string{line: "ca.crt"})
		s.write("ca.crt", authority)
		require.Equal(t, authority, s.administers(line).OIDC.Authority)
	})
}

// A user may have the name of a role. Each verb drops only its own kind.
func TestRoleAndUserOfOneName(t *testing.T) {
	for line, roleStays := range map[string]bool{"user drop batch": true, "role drop batch": false} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			rules := s.administers("role set batch read", "grant batch reader", line)
			_, hasRole := rules.Role("batch")
			_, hasUser := rules.Users["batch"]
			require.Equal(t, roleStays, hasRole)
			require.Equal(t, !roleStays, hasUser)
		})
	}
}
