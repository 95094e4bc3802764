package httpapi

// feedResources are like resources, for the change feed and its groups.
var feedResources = map[string]resource{
	"changes":               {"POST": onFeed((*feedRequest).follow, "start", "limit", "wait", "base64", "where", "args")},
	"groups/{group}/poll":   {"POST": onFeed((*feedRequest).poll, "group", "worker", "start", "limit", "wait", "base64", "where", "args")},
	"groups/{group}/commit": {"POST": onFeed((*feedRequest).commit, "group", "worker")},
	"groups/{group}/leave":  {"POST": onFeed((*feedRequest).leave, "group", "worker")},
}
