package console

import (
	"context"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops/metacmd"
)

// addRights tells the pages what the visitor may do, so that they offer nothing else. If the meta servers do not
// respond, the rights stay unknown, and the pages offer everything.
func (view *clusterView) addRights(ctx context.Context, cluster *admin.Admin) {
	scopes := []string{""}
	for _, t := range view.Tables {
		scopes = append(scopes, t.Name)
	}
	who, err := admin.Call(ctx, cluster, metacmd.WhoAmI, scopes...)
	if err != nil || len(who.Rights) != len(scopes) {
		return
	}
	view.Rights, view.RightsAnywhere = &who.Rights[0], &who.RightsAnywhere
	for i := range view.Tables {
		view.Tables[i].Rights = &who.Rights[i+1]
	}
}
