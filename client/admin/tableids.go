package admin

import (
	"context"

	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
)

// findRouteIDs fills in the IDs by which clients address the tables. It lists the tables with a direct call
// to one meta server. Such a call is not marked as coming from Arion's client, so the server returns the IDs
// that it gives to Pegasus tools.
func (a *Admin) findRouteIDs(ctx context.Context, tables []ops.Table) error {
	request := &wire.ConfigurationListAppsRequest{Status: wire.AppStatus_AS_AVAILABLE}
	reply := wire.NewConfigurationListAppsResponse()
	answered := a.c.KnownMetaServers()[0]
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
