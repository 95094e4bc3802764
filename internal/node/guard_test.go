package node

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/obs"
)

func TestStrangersCannotFloodTheAuditLogOrHideUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		n := &Node{Config: config.Default(), Deps: Deps{Log: logrus.NewEntry(obs.NewLogger("info", "text", &log))}}
		n.OpenGuard(func() *acl.Rules { return new(acl.Rules) })
		for range 20 {
			n.Guard.Record(auth.Event{User: "stranger", Stranger: true})
			n.Guard.Record(auth.Event{User: "ada"})
			time.Sleep(strangersInterval / 10)
		}
		require.Equal(t, 20, strings.Count(log.String(), "user=ada"))
		require.Equal(t, 2, strings.Count(log.String(), "user=stranger"))
		require.Contains(t, log.String(), "suppressed=9")
	})
}

// The caller is not told why its token was refused, so the log is the operator's only help. It
// must not contain the token, and a stranger must not be able to fill it.
func TestRefusedTokenIsLoggedSparingly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		n := &Node{Config: config.Default(), Deps: Deps{Log: logrus.NewEntry(obs.NewLogger("info", "text", &log))}}
		n.OpenGuard(func() *acl.Rules { return new(acl.Rules) })
		for range 5 {
			_, err := n.Guard.Verify(acl.Provider{}, "my-secret")
			require.Error(t, err)
		}
		require.Equal(t, 1, strings.Count(log.String(), "OIDC token refused"))
		require.NotContains(t, log.String(), "my-secret")
	})
}
