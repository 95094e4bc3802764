//go:build unix

package embedded

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/internal/route"
)

// A copy stays with the cluster from which it was made, since another cluster at the same addresses may have a table of
// the same name. The file "cluster" holds that cluster's id. It is missing until the copy has first been complete, and
// if the servers report no id.

func clusterPath(dir string) string { return filepath.Join(dir, "cluster") }

// storedCluster returns the id of the copy's cluster, or 0.
func storedCluster(dir string) (int64, error) {
	text, err := os.ReadFile(clusterPath(dir))
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	id, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: %s does not contain a cluster id: remove the directory, or choose another one",
			client.ErrInvalidArgument, clusterPath(dir))
	}
	return id, nil
}

// storeCluster writes the file so that a power failure leaves it either missing or whole.
func storeCluster(dir string, id int64) error {
	path, text := clusterPath(dir), fmt.Appendln(nil, id)
	f, err := create(path+".new", text, int64(len(text)))
	if err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// connect opens a client of the copy's cluster. It also returns the stored id.
func (f *follower) connect(ctx context.Context, dir string) (*client.Client, int64, error) {
	stored, err := storedCluster(dir)
	if err != nil {
		return nil, 0, err
	}
	options := f.o.Client
	if stored != 0 {
		options = append(slices.Clip(options), client.WithKnownCluster(stored, nil))
	}
	c, err := client.Open(ctx, f.metas, options...)
	if err != nil {
		return nil, 0, err
	}
	if stored != 0 && c.ClusterID() != stored { // client.WithClusterID takes precedence
		return nil, 0, errors.Join(fmt.Errorf("%w: %w: the copy in %s was made from cluster %d, but the client is "+
			"pinned to %d; remove the directory to copy the table again",
			client.ErrInvalidArgument, client.ErrOtherCluster, dir, stored, c.ClusterID()), c.Close())
	}
	return c, stored, nil
}

// explainReplaced adds the remedy to an error that says that the copy's cluster was replaced.
func explainReplaced(dir string, err error) error {
	if !route.IsReplaced(err) {
		return err
	}
	return fmt.Errorf("the copy in %s cannot be updated, because its cluster is no longer at these addresses; correct "+
		"them, or remove the directory to copy the table from the new cluster: %w", dir, err)
}
