package ops

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFailedLookupIsNotTakenForALostQuorum(t *testing.T) {
	lookup := errors.New("lookup m: server misbehaving")
	down := errors.New("no answer")
	worst := func(errs ...error) string {
		c := new(Cluster)
		for i, err := range errs {
			c.Metas = append(c.Metas, &Server{Addr: fmt.Sprint("m", i), Err: err, Unresolved: errors.Is(err, lookup)})
		}
		return Findings(c, c)[0].What
	}
	require.Contains(t, worst(lookup), "cannot resolve their names")
	require.Contains(t, worst(nil, lookup, down), "cannot resolve their names")
	require.Contains(t, worst(lookup, down, down), "have lost their quorum")
	require.Contains(t, worst(nil, nil, lookup), "does not respond")
}
