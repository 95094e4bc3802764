package trust

import (
	"os"
	"path/filepath"
	"testing"
	"time"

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

// The sending server reads the new table with the duplication's certificate, and changes the setting with its own.
func TestSecuredDuplicationFillsARecreatedTable(t *testing.T) {
	withShards(t, 1, func(t *testing.T, s *secured, root *client.Client) {
		ctx, operator := t.Context(), admin.New(root)
		change(t, root, s.Metas()[0], grant("east", "writer", "copy", ""))
		east := s.issue(t, "east", false)
		// Servers read certificates from the real disk, not from the simulated one.
		require.NoError(t, os.CopyFS(filepath.Join(s.Dir(s.Replicas()[0]), "certs", "west"), os.DirFS(east)))
		require.NoError(t, root.Table("temp").Set(ctx, []byte("h"), nil, []byte("v")))
		createCopy := func() {
			_, err := operator.CreateTable(ctx, "copy", admin.CreateOptions{Partitions: 2, Replicas: 1})
			require.NoError(t, err)
		}
		arrived := func() error {
			_, err := root.Table("copy").Get(ctx, []byte("h"), nil)
			return err
		}

		createCopy()
		to := admin.Destination{Metas: s.Metas(), Table: "copy", Certs: "west"}
		plan, err := operator.PlanDuplication(ctx, "temp", to)
		require.NoError(t, err)
		there := append(s.ClientOptions(), client.WithCertificate(east))
		require.NoError(t, operator.AddDuplication(ctx, plan, there...))
		s.Eventually("the first table is filled", arrived)

		require.NoError(t, operator.DropTable(ctx, "copy", admin.DropOptions{}))
		createCopy()
		time.Sleep(time.Minute) // in virtual time, for the idle sender and the client to notice
		s.Eventually("the second table is filled", arrived)
	})
}
