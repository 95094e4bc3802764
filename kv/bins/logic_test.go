package bins

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A cheap test can guard a costly one: what cannot change the result is not evaluated, and so
// cannot use up the budget.
func TestOperandsBehindADecisionAreSkipped(t *testing.T) {
	costly := list(exGt, list(exPow, 1.5, 1.5), 0.0)
	for _, c := range []struct {
		name        string
		expression  any
		evaluations budget
	}{
		{"and behind false", list(exAnd, false, costly), 0},
		{"and behind unknown", list(exAnd, list(exUnknown), costly), 1},
		{"or behind true", list(exOr, true, costly), 0},
		{"exactly one behind two", list(exOne, true, true, costly), 0},
		{"branches not taken", list(exCond, false, costly, true, true, costly), 0},
		{"variable used twice", list(exLet, plain("x"), costly, list(exAnd, list(exVar, plain("x")), list(exVar, plain("x")))), 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, valid := compile(pack(c.expression), new(maxWork))
			require.True(t, valid)

			s := scope{left: maxWork}
			e.run(&s)
			require.Equal(t, c.evaluations, (maxWork-s.left)/perPower)
		})
	}
}
