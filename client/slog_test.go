package client_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

func TestSlogLoggerKeepsLevelsAndFields(t *testing.T) {
	var out strings.Builder
	log := client.SlogLogger(slog.New(slog.NewTextHandler(&out, nil)))
	log.Log(client.LevelDebug, "below the handler's level")
	log.Log(client.LevelInfo, "connection closed", "node", "db1:34801")
	log.Log(client.LevelWarn, "switched", "from", 1, "to", 2)
	require.Regexp(t, `^\S+ level=INFO msg="connection closed" node=db1:34801\n\S+ level=WARN msg=switched from=1 to=2\n$`,
		out.String())
}

type reporter struct{}

func (*reporter) OnUnhandled(error) {}

func TestOpenWarnsOfValuesThatImplementNoHook(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		logged := make(warnings, 10)
		s.open(t, client.WithHooks(reporter{}, &reporter{}, nil, func(error) {}), client.WithLogger(logged))
		require.Len(t, logged, 2)
		require.Regexp(t, `implements no hook.*\[type client_test.reporter\]`, <-logged)
		require.Contains(t, <-logged, "[type func(error)]")
	})
}
