package replica

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

func TestCommandsAboutShards(t *testing.T) {
	s := &Server{host: gatetest.Start(t, gatetest.Options{Shards: 2}).Host}
	for args, want := range map[string]string{"": `^\[{"shard":"1.0"[^{]*{"shard":"1.1"[^{]*$`, "1.1": `^\[{"shard":"1.1"[^{]*$`} {
		text, err := s.checksum(strings.Fields(args))
		require.NoError(t, err)
		require.Regexp(t, want, text)
	}
	for arg, problem := range map[string]string{"1": "no shard", "1.-1": "no shard", "4294967297.0": "no shard", "1.0.0": "no shard", "1.2": "no open replica"} {
		_, err := s.compare([]string{arg})
		require.ErrorContains(t, err, problem)
	}
	for _, unconfirmed := range []string{"all", "1.0", "yes", "all no", "all yes please"} { // it deletes records
		_, err := s.setClocksBack(strings.Fields(unconfirmed))
		require.ErrorContains(t, err, "`all yes`")
	}
	for id, want := range map[string]int{"1": http.StatusOK, "2": http.StatusNotFound, "t": http.StatusBadRequest} {
		require.HTTPStatusCode(t, s.dataVersion, "GET", "/", map[string][]string{"app_id": {id}}, want)
	}
}
