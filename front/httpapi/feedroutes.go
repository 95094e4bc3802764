package httpapi

var changesParams = []string{"start", "limit", "wait", "base64", "documents", "where", "args", "departures"}

// feedResources lists the paths of the change feed and its consumer groups, in the same format as resources.
var feedResources = map[string]resource{
	"changes": {"POST": onFeed((*feedRequest).follow, changesParams...)},

	"groups/{group}/poll": {
		"POST": onFeed((*feedRequest).poll, append([]string{"group", "worker"}, changesParams...)...),
	},
	"groups/{group}/commit": {"POST": onFeed((*feedRequest).commit, "group", "worker")},
	"groups/{group}/leave":  {"POST": onFeed((*feedRequest).leave, "group", "worker")},

	"groups": {"GET": onFeed((*feedRequest).listGroups)},
	"groups/{group}": {
		"PUT":    onFeed((*feedRequest).putGroup, "group", "start", "owner"),
		"DELETE": onFeed((*feedRequest).deleteGroup, "group"),
	},
	"groups/{group}/reset": {"POST": onFeed((*feedRequest).resetGroup, "group", "to")},
	"groups/{group}/owner": {
		"PUT":    onFeed((*feedRequest).putOwner, "group", "owner"),
		"DELETE": onFeed((*feedRequest).setOwner, "group"),
	},
}
