package tables

import (
	"context"
	"fmt"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// purgeLookupTimeout keeps the search for purge obstacles from using up the time for the drop itself.
const purgeLookupTimeout = 2 * time.Second

// purgeNotes names the nodes that the purge of a dropped table will wait for. It returns nothing if the nodes
// cannot be listed, for example because the user has rights only on the table.
func purgeNotes(ctx context.Context, a *admin.Admin) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, purgeLookupTimeout)
	defer cancel()
	nodes, err := admin.Call(ctx, a, metacmd.NodeList)
	if err != nil {
		return nil
	}
	refusals, _ := admin.Call(ctx, a, metacmd.NodeRefused) // without them, the nodes that are down are still named
	for _, o := range ops.PurgeObstacles(nodes, refusals) {
		notes = append(notes, fmt.Sprintf(
			"the table is not purged, and keeps its disk space, while node %s %s: %s", o.Node, o.Why, o.Remedy))
	}
	return notes
}
