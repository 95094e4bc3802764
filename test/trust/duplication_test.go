package trust

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
)

func TestRefusedDuplicationCreatesNoTable(t *testing.T) {
	withShards(t, 1, func(t *testing.T, s *secured, root *client.Client) {
		change(t, root, s.Metas()[0], grant("ada", "owner", "*", ""))
		owner := admin.New(s.connectAs(t, "ada"))
		plan, err := owner.PlanDuplication(t.Context(), "temp", admin.Destination{Metas: s.Metas(), Table: "copy"})
		require.NoError(t, err)
		there := append(s.ClientOptions(), client.WithCertificate(s.issue(t, cert.Root, false)))
		require.ErrorIs(t, owner.AddDuplication(t.Context(), plan, there...), client.ErrDenied)
		_, err = admin.New(root).GetTable(t.Context(), "copy")
		require.ErrorIs(t, err, client.ErrTableNotFound)
	})
}
