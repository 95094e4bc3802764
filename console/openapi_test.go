package console

import (
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/openapi"
)

type schema struct {
	Properties map[string]*schema
	Items      *schema
}

type body struct {
	Content map[string]struct{ Schema *schema }
}

// The description has every call, and every field of what they take and answer.
func TestOpenAPI(t *testing.T) {
	type call struct {
		RequestBody body `yaml:"requestBody"`
		Responses   map[string]body
	}
	var api struct{ Paths map[string]map[string]call }
	openapi.Load(t, &api)
	all := maps.Clone(api.Paths)
	// The routes of tables are checked in front/httpapi.
	maps.DeleteFunc(api.Paths, func(path string, _ map[string]call) bool { return strings.HasPrefix(path, "/tables") })
	calls := New(nil, "").routes()
	require.Len(t, api.Paths, len(calls))
	for _, c := range calls {
		require.Contains(t, api.Paths["/"+c.name], strings.ToLower(c.method), c.name)
	}
	for value, described := range map[any]body{
		&clusterView{}: api.Paths["/cluster"]["get"].Responses["200"],
		&historyView{}: api.Paths["/history"]["get"].Responses["200"],
		&changesView{}: api.Paths["/changes"]["get"].Responses["200"],
		&runAnswer{}:   api.Paths["/run"]["post"].Responses["200"],
		&runRequest{}:  api.Paths["/run"]["post"].RequestBody,

		&tableJSON{}:       all["/tables/{table}"]["get"].Responses["200"],
		&tableDefinition{}: all["/tables/{table}"]["put"].RequestBody,
		&indexJSON{}:       all["/tables/{table}/indexes/{index}"]["get"].Responses["200"],
		&indexDefinition{}: all["/tables/{table}/indexes/{index}"]["put"].RequestBody,
	} {
		requireDescribed(t, reflect.TypeOf(value), described.Content["application/json"].Schema)
	}
	requireDescribed(t, reflect.TypeFor[[]ops.Heat](), api.Paths["/heat"]["get"].Responses["200"].Content["application/json"].Schema.Properties["maps"])
}

func requireDescribed(t *testing.T, of reflect.Type, s *schema) {
	switch of.Kind() {
	case reflect.Pointer:
		requireDescribed(t, of.Elem(), s)
	case reflect.Slice:
		requireDescribed(t, of.Elem(), s.Items)
	case reflect.Struct:
		fields := 0
		for _, f := range reflect.VisibleFields(of) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
				require.Contains(t, s.Properties, name, of.Name())
				requireDescribed(t, f.Type, s.Properties[name])
				fields++
			}
		}
		require.Len(t, s.Properties, fields, of.Name())
	}
}
