package client

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/idl/pegasus/code"
)

func TestCallOnATableOfAnotherModelNamesBoth(t *testing.T) {
	for _, tc := range []struct {
		op          *opSpec
		model, want string
	}{
		{&opGet, "bins", "has the model bins, but this call requires the model records: use Table.Bins"},
		{&opSet, "ordered", "use Table.Ordered"},
		{&opRange, "records", "has the model records, but this call requires the model ordered"},
		{&opGet, "records", ""},
		{&opGet, "", ""}, // an older meta server
		{&opWipe, "bins", ""},
	} {
		c := &pendingCall{t: &Table{name: "t"}, op: tc.op, snap: &route.Snapshot{Model: tc.model}}
		err := c.errorLocked(&code.Error{Code: code.InvalidParameters})
		require.ErrorIs(t, err, ErrInvalidArgument)
		if tc.want == "" {
			require.NoError(t, err.Cause)
		} else {
			require.ErrorContains(t, err, tc.want)
		}
	}
}
