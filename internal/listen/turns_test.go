package listen

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func get(path string) string { return "GET " + path + " HTTP/1.1\r\nHost: x\r\n\r\n" }

func TestJSONCallsWaitForTheirTurn(t *testing.T) {
	for took, want := range map[time.Duration]string{time.Second: "200 OK", 2 * apiTurnTimeout: `{"error":`} {
		simulate(t, Options{}, func(http.ResponseWriter, *http.Request) { time.Sleep(took) }, func(t *testing.T, s *Server) {
			for range httpTurns {
				s.visit(1, get("/api/v1/cluster"))
			}
			waiting, others := s.visit(1, get("/api/v1/cluster")), []*visitor{s.visit(1, get("/metrics"))}
			for range 2 * httpTurns {
				others = append(others, s.visit(1, get(RecordsPath+"t/count")))
			}
			pass(2 * took)
			require.Contains(t, waiting.got.String(), want)
			for _, v := range others {
				require.True(t, strings.HasPrefix(v.got.String(), "HTTP/1.1 200"), v.got.String())
			}
		})
	}
}
