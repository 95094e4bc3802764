package httpapi

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/listen"
)

// endpoint is one method of a resource.
type endpoint struct {
	serve  func(*request, context.Context) error
	params []string // all that it takes, in the path or in the query
}

// resource has the endpoints of one path, by method.
type resource map[string]endpoint

var (
	filterParams = []string{
		"hash_key", "hash_key_prefix", "hash_key_suffix", "hash_key_contains",
		"sort_key_from", "sort_key_below", "sort_key_prefix", "sort_key_suffix", "sort_key_contains",
	}

	oneUpdate = resource{"POST": {(*request).update, []string{"hash_key", "sort_key", "set", "args", "if", "if_args"}}}
	oneRecord = resource{
		"GET":    {(*request).get, []string{"hash_key", "sort_key", "max_age_ms"}},
		"PUT":    {(*request).put, []string{"hash_key", "sort_key", "ttl"}},
		"PATCH":  {(*request).patch, []string{"hash_key", "sort_key", "ttl"}},
		"DELETE": {(*request).delete, []string{"hash_key", "sort_key"}},
	}
	oneCounter  = resource{"POST": {(*request).increment, []string{"hash_key", "sort_key", "by", "ttl"}}}
	manyRecords = resource{
		"GET":    {(*request).list, append([]string{"limit", "cursor", "reverse", "keys_only", "base64", "max_age_ms"}, filterParams...)},
		"DELETE": {(*request).deleteRange, append([]string{"hash_key", "all"}, rangeParams...)},
	}
)

// resources are the paths below that of a table. A segment in braces is a parameter. Paths without
// one take the keys in the query, since clients rewrite a path segment that is empty, "." or "..".
var resources = map[string]resource{
	"record":                        oneRecord,
	"record/increment":              oneCounter,
	"records":                       manyRecords,
	"records/{hash_key}":            manyRecords,
	"records/{hash_key}/{sort_key}": oneRecord,
	"records/{hash_key}/{sort_key}/increment": oneCounter,
	"count":               {"GET": {(*request).count, append([]string{"max_age_ms"}, filterParams...)}},
	"batch":               {"POST": {(*request).batch, []string{"base64", "max_age_ms"}}},
	"transaction":         {"POST": {(*request).transaction, []string{"base64"}}},
	"transaction/outcome": {"POST": {(*request).transactionOutcome, []string{"id"}}},

	"record/update":                        oneUpdate,
	"records/{hash_key}/{sort_key}/update": oneUpdate,
	"query":                                {"GET": {(*request).query, append([]string{"fields", "limit", "cursor", "reverse", "keys_only", "base64"}, queryParams...)}},
	"query/count":                          {"GET": {(*request).queryCount, queryParams}},

	"changes":               {"POST": onFeed((*feedRequest).follow, "start", "limit", "wait", "base64", "where", "args")},
	"groups/{group}/poll":   {"POST": onFeed((*feedRequest).poll, "group", "worker", "start", "limit", "wait", "base64", "where", "args")},
	"groups/{group}/commit": {"POST": onFeed((*feedRequest).commit, "group", "worker")},
	"groups/{group}/leave":  {"POST": onFeed((*feedRequest).leave, "group", "worker")},
}

// parseURL sets r.table and r.params, and returns the resource that the path names.
func (r *request) parseURL() (resource, error) {
	var err error
	if r.params, err = parseQuery(r.http.URL.RawQuery); err != nil {
		return nil, err
	}
	// EscapedPath alone would turn %2F into a separator if the path also has a byte that should have been escaped.
	path := cmp.Or(r.http.URL.RawPath, r.http.URL.EscapedPath())
	segments := strings.Split(strings.TrimPrefix(path, listen.RecordsPath), "/")
	if slices.Contains(segments, "") {
		return nil, errInvalid.because(`the path has an empty segment; give a key that is empty, "." or ".." in the query, as in record?hash_key=user1&sort_key=`)
	}
	if r.table, err = url.PathUnescape(segments[0]); err != nil {
		return nil, errInvalid.because("the table's name: %v", err)
	}
	for pattern, res := range resources {
		if keys, ok := match(strings.Split(pattern, "/"), segments[1:]); ok {
			return res, r.params.addFromPath(keys)
		}
	}
	return nil, errNoResource.because("there is no such resource; a table has record, records, count, query, batch, transaction, changes and groups/GROUP/poll (see /api/v1/openapi.yaml), and a slash within a key is written %%2F")
}

// match returns the segments that stand for the parameters of a pattern, by name and still escaped.
func match(pattern, segments []string) (map[string]string, bool) {
	if len(pattern) != len(segments) {
		return nil, false
	}
	keys := map[string]string{}
	for i, want := range pattern {
		if name := strings.Trim(want, "{}"); name != want {
			keys[name] = segments[i]
		} else if want != segments[i] {
			return nil, false
		}
	}
	return keys, true
}
