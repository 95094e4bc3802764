package httpapi

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/listen"
)

// tablesPath is the URL path for listing tables.
var tablesPath = strings.TrimSuffix(listen.RecordsPath, "/")

// endpoint handles one HTTP method of a resource.
type endpoint struct {
	serve   func(*request, context.Context) error
	params  []string // parameters accepted in the path or the query string
	members []string // parameters accepted in a JSON body
}

// takes returns an endpoint that calls serve and accepts the parameters in all of the given lists.
func takes(serve func(*request, context.Context) error, params ...[]string) endpoint {
	return endpoint{serve: serve, params: slices.Concat(params...)}
}

func (e endpoint) withBody(members ...[]string) endpoint {
	e.members = slices.Concat(members...)
	return e
}

// resource maps HTTP methods to the endpoints of one path.
type resource map[string]endpoint

// Groups of parameters that endpoints accept.
var (
	keyParams   = []string{"hash_key", "sort_key"}
	tableParams = []string{"table_id"}
	readParams  = []string{"table_id", "max_age_ms"}
	writeParams = []string{"table_id", "write_id", "retry"}
	ttlParams   = []string{"ttl", "create_ttl"}
	formParams  = []string{"base64", "documents"}
	pageParams  = []string{"limit", "max_bytes", "cursor", "reverse", "keys_only"}

	updateParams = []string{"hash_key", "sort_key", "set", "args", "if", "if_args", "create", "create_ttl", "return"}
	filterParams = []string{
		"hash_key", "hash_key_prefix", "hash_key_suffix", "hash_key_contains",
		"sort_key_from", "sort_key_below", "sort_key_prefix", "sort_key_suffix", "sort_key_contains",
	}
	listingParams   = slices.Concat(filterParams, []string{"part", "parts"})
	queryParams     = slices.Concat(listingParams, []string{"where", "args", "index", "scan"})
	firstParams     = []string{"first_per_hash_key"}
	shapeParams     = slices.Concat(firstParams, []string{"fields", "order_by"})
	aggregateParams = []string{"group_by", "aggregates", "having", "having_args"}
	changeParams    = []string{"limit", "cursor", "dry_run"}
)

var (
	oneRecord = resource{
		"GET":    takes((*request).get, keyParams, readParams),
		"PUT":    takes((*request).put, keyParams, ttlParams, writeParams),
		"PATCH":  takes((*request).patch, keyParams, []string{"ttl"}, writeParams),
		"DELETE": takes((*request).delete, keyParams, writeParams),
	}
	oneUpdate  = resource{"POST": takes((*request).update, updateParams, writeParams).withBody(updateParams)}
	oneCounter = resource{
		"POST": takes((*request).increment, keyParams, []string{"by", "decimal"}, ttlParams, writeParams),
	}
	manyRecords = resource{
		"GET":    selects((*request).list, listingParams, pageParams, formParams, readParams),
		"DELETE": takes((*request).deleteRange, []string{"hash_key", "all"}, rangeParams, writeParams),
	}

	allTables = resource{"GET": administers(acl.List)}
)

// resources maps the paths under a table's URL to their endpoints. A segment in braces is a parameter. There
// are also paths that take the keys in the query string instead, because HTTP clients rewrite a path segment
// that is empty, "." or "..".
var resources = map[string]resource{
	"record":           oneRecord,
	"record/increment": oneCounter,
	"record/update":    oneUpdate,

	"records":            manyRecords,
	"records/{hash_key}": manyRecords,

	"records/{hash_key}/{sort_key}":           oneRecord,
	"records/{hash_key}/{sort_key}/increment": oneCounter,
	"records/{hash_key}/{sort_key}/update":    oneUpdate,

	"batch":               {"POST": takes((*request).batch, formParams, []string{"max_age_ms"}, writeParams)},
	"transaction":         {"POST": takes((*request).transaction, formParams, tableParams)},
	"transaction/outcome": {"POST": takes((*request).transactionOutcome, []string{"id"}, tableParams)},
	"identity":            {"GET": takes((*request).identity)},

	"count": {"GET": selects((*request).count, listingParams, readParams)},
	"query": {
		"GET":  selects((*request).query, queryParams, pageParams, shapeParams, formParams, readParams),
		"POST": selects((*request).query, formParams, readParams).withBody(queryParams, pageParams, shapeParams),
	},
	"query/count": {
		"GET":  selects((*request).queryCount, queryParams, firstParams, readParams),
		"POST": selects((*request).queryCount, readParams).withBody(queryParams, firstParams, []string{"limit"}),
	},
	"query/aggregate": {"POST": selects((*request).aggregate, readParams).
		withBody(queryParams, aggregateParams, []string{"order_by", "reverse", "limit"})},
	"query/explain": {"POST": selects((*request).explain, readParams).
		withBody(queryParams, pageParams, shapeParams, aggregateParams)},
	"query/update": {"POST": selects((*request).updateWhere, tableParams).
		withBody(queryParams, changeParams, []string{"set", "set_args"})},
	"query/delete": {"POST": selects((*request).deleteWhere, tableParams).withBody(queryParams, changeParams)},

	"": {
		"GET":    administers(acl.List),
		"PUT":    administers(acl.Create),
		"DELETE": administers(acl.Drop, "confirm", "reserve", "table_id"),
	},
	"indexes": {"GET": administers(acl.List)},
	"indexes/{index}": {
		"GET":    administers(acl.List, "index"),
		"PUT":    administers(acl.Metadata, "index"),
		"DELETE": administers(acl.Metadata, "index"),
	},
}

// parseURL sets r.table and r.params, and returns the resource that the path names.
func (r *request) parseURL() (resource, error) {
	var err error
	if r.params, err = parseQuery(r.http.URL.RawQuery); err != nil {
		return nil, err
	}
	if r.http.URL.Path == tablesPath {
		return allTables, nil
	}
	// Prefer RawPath. If the path contains a byte that should have been escaped, EscapedPath turns %2F into a
	// path separator.
	path := cmp.Or(r.http.URL.RawPath, r.http.URL.EscapedPath())
	segments := strings.Split(strings.TrimPrefix(path, listen.RecordsPath), "/")
	if slices.Contains(segments, "") {
		return nil,
			errInvalid.because(`the path has an empty segment; pass an empty, "." or ".." key in the query: record?hash_key=user1&sort_key=`)
	}
	if r.table, err = url.PathUnescape(segments[0]); err != nil {
		return nil, errInvalid.because("invalid table name: %v", err)
	}
	for _, p := range patterns {
		if slices.EqualFunc(p.segments, segments[1:], matchesSegment) {
			if err := r.params.addFromPath(p.segments, segments[1:]); err != nil {
				return p.resource, err
			}
			return p.resource, r.checkKeys()
		}
	}
	return nil, errNoResource.because("there is no such resource; a table's resources are record, records, count, " +
		"query, batch, transaction, indexes, changes and groups (see /api/v1/openapi.yaml), and a slash within a key " +
		"must be escaped as %%2F")
}

// pattern is an entry of resources or feedResources whose path is split into segments.
type pattern struct {
	segments []string
	resource resource
}

var patterns = func() (all []pattern) {
	paths := maps.Clone(resources)
	maps.Copy(paths, feedResources)
	for path, methods := range paths {
		all = append(all, pattern{strings.FieldsFunc(path, func(c rune) bool { return c == '/' }), methods})
	}
	return all
}()

func isParameter(segment string) bool { return segment[0] == '{' }

func matchesSegment(pattern, segment string) bool { return isParameter(pattern) || pattern == segment }
