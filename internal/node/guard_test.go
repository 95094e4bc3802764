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
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/obs"
)

func TestStrangersCannotFloodTheAuditLogOrHideUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		n := &Node{Config: config.Default(), Deps: Deps{Log: logrus.NewEntry(obs.NewLogger("info", "text", &log))}}
		n.OpenGuard(func() *auth.Rules { return new(auth.Rules) })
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
