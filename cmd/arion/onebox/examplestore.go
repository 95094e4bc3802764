package onebox

import (
	"context"
	"errors"
	"io"
	"maps"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

// exampleStore is the table that IKV's examples use. Some users expect it to exist, while others create it in
// a script.
var exampleStore = Table{Name: "user-profile", PrimaryKey: "firstname"}

// givesWay reports whether an existing table should be replaced by the new table that a client asks to create.
// Only the built-in example table (exampleStore) can be replaced, and only while it is empty and has its
// original settings. The example table is kept if it already satisfies a create-if-not-exists request, or if the
// request would fail anyway because it asks for too many replicas.
func (b *box) givesWay(ctx context.Context, existing *catalog.Table, wanted api.TableSpec) bool {
	if existing.Name != exampleStore.Name || !maps.Equal(existing.Envs, exampleStore.envs(b.options.Replicas)) {
		return false
	}
	asked := admin.CreateOptions{Partitions: int(wanted.Partitions), Replicas: int(wanted.Replicas), Envs: wanted.Settings}
	has := admin.Table{Partitions: int(existing.PartitionCount), Replicas: int(existing.ReplicaCount), Envs: existing.Envs}
	if wanted.IfNotExists && len(asked.Differences(has)) == 0 || asked.Replicas > b.options.Replicas {
		return false
	}
	return b.isEmpty(ctx, existing.Name)
}

// isEmpty reports whether a table has no records. It returns false if the table cannot be read.
func (b *box) isEmpty(ctx context.Context, table string) bool {
	c, err := client.Open(ctx, b.options.MetaList())
	if err != nil {
		return false
	}
	defer func() { _ = c.Close() }() // the client has written nothing
	scanners, err := c.Table(table).UnorderedScanners(ctx, 1, client.ScanOptions{NoValue: true})
	if err != nil {
		return false
	}
	defer scanners[0].Close()
	_, err = scanners[0].Next(ctx)
	return errors.Is(err, io.EOF)
}
