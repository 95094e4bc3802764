package service

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestModelsThatAreDuplicated(t *testing.T) {
	const toArion, toPegasus = `[{"id":1,"metas":["a:1"],"table":"t"}]`, `[{"id":1,"metas":["a:1"],"table":"t","pegasus_id":2}]`
	require.Empty(t, checkDuplications("", toPegasus))
	require.Empty(t, checkDuplications("bins", toArion))
	require.Empty(t, checkDuplications("ordered", ""))
	require.Contains(t, checkDuplications("bins", toPegasus), "model records")
	require.Contains(t, checkDuplications("ordered", toArion), "sessions")
}
