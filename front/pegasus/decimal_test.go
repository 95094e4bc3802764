package pegasus

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/test/gatetest"
)

func TestOnlyArionsOwnClientHasDecimalNumbers(t *testing.T) {
	t.Parallel()
	s := serve(t, "server", gatetest.Options{})
	own, other := s.dial(""), s.dial("")
	own.Reroutes = true
	for p, sums := range map[*peer]map[string]string{ // a value that is refused stays
		own:   {"0120": "121", "0190": "191", "-010": "-9", "+7": "8", "": "1", "0x10": "0x10"},
		other: {"0120": "81", "0190": "0190", "-010": "-7", "+7": "8", "": "1", "0x10": "17"},
	} {
		for value, want := range sums {
			require.Equal(t, code.OK, p.put("h", "s", value))
			require.Equal(t, code.OK, p.call(frame.RPCIncr, &rrdb.IncrRequest{Key: recordKey("h", "s"), Increment: 1}, nil))
			require.Equal(t, want, p.get("h", "s"), value)
		}
		p.put("h", "s", "0120")
		p.call(frame.RPCCheckAndSet, &rrdb.CheckAndSetRequest{
			HashKey: bytesOf("h"), CheckSortKey: bytesOf("s"), CheckType: rrdb.CasCheckType_CT_VALUE_INT_GREATER, CheckOperand: bytesOf("100"),
			SetSortKey: bytesOf("s"), SetValue: bytesOf("greater"),
		}, nil)
		require.Equal(t, p == own, p.get("h", "s") == "greater")
	}
}
