package listen

import (
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/panics"
)

// buggy is a front whose sessions panic.
type buggy struct{ stubborn }

func (f buggy) Open(net.Conn, []byte) Session { return f }
func (buggy) Run()                            { panic("bug") }

func TestPanicClosesOneConnectionAndIsReported(t *testing.T) {
	handler := func(http.ResponseWriter, *http.Request) { panic("bug") }
	for want, fronts := range map[string][]Front{"connection": {buggy{}}, "http": nil} {
		var reported atomic.Value
		panics.ReportTo(func(where string, _ *panics.Panic) { reported.Store(where) })
		simulate(t, Options{}, handler, func(t *testing.T, s *Server) {
			s.opts.Fronts = slices.Concat(fronts, s.opts.Fronts)
			require.True(t, s.visit(1, getRoot).ended.Load())
		})
		require.Equal(t, want, reported.Load())
	}
}
