package admin

import (
	"context"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/ops"
)

// findRouteIDs sets each table's RouteID, which is the ID that clients use to address the table. It requests the
// list of tables directly from one meta server. A direct request is not marked as coming from Arion's client, so
// the server replies with the same IDs that Pegasus tools receive.
func (a *Admin) findRouteIDs(ctx context.Context, tables []ops.Table) error {
	request := &wire.ConfigurationListAppsRequest{Status: wire.AppStatus_AS_AVAILABLE}
	reply := wire.NewConfigurationListAppsResponse()
	answered := toolapi.Of(a.c).KnownMetaServers()[0]
	if err := a.askNode(ctx, "list-tables", answered, frame.RPCListApps, request, reply); err != nil {
		return err
	}
	ids := map[string]int32{}
	for _, info := range reply.Infos {
		ids[info.AppName] = info.AppID
	}
	for i := range tables {
		tables[i].RouteID = ids[tables[i].Name]
	}
	return nil
}
