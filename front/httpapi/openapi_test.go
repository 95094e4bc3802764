package httpapi

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/openapi"
)

type schema struct {
	Properties map[string]*schema
	Items      *schema
	AllOf      []*schema `yaml:"allOf"`
}

type content struct {
	Required bool
	Content  map[string]struct{ Schema *schema }
}

type described struct {
	OperationID string `yaml:"operationId"`
	Parameters  []struct{ Name, In string }
	RequestBody content `yaml:"requestBody"`
	Responses   map[string]content
}

func TestOpenAPIHasEveryEndpointParameterAndMember(t *testing.T) {
	const table = "/tables/{table}/"
	var api struct {
		Paths map[string]map[string]described
	}
	openapi.Load(t, &api)
	served := map[string]resource{"/tables": allTables}
	for _, p := range patterns {
		served[strings.TrimSuffix(table+strings.Join(p.segments, "/"), "/")] = p.resource
	}
	maps.DeleteFunc(api.Paths, func(path string, _ map[string]described) bool {
		return !strings.HasPrefix(path, "/tables")
	})
	require.ElementsMatch(t, slices.Collect(maps.Keys(served)), slices.Collect(maps.Keys(api.Paths)))
	for path, methods := range served {
		require.Len(t, api.Paths[path], len(methods), path)
		for method, e := range methods {
			var names []string
			for _, p := range api.Paths[path][strings.ToLower(method)].Parameters {
				if p.In != "header" && p.Name != "table" {
					names = append(names, p.Name)
				}
			}
			want := slices.DeleteFunc(slices.Clone(e.params), func(name string) bool { // these filters exclude a hash key
				return strings.Contains(path, "{hash_key}") && strings.HasPrefix(name, "hash_key_")
			})
			require.ElementsMatch(t, want, names, "%s %s", method, path)
			if e.members != nil {
				requireBody(t, e.members, api.Paths[path][strings.ToLower(method)].RequestBody)
			}
		}
	}
	batch, transaction := api.Paths[table+"batch"]["post"], api.Paths[table+"transaction"]["post"]
	for of, c := range map[reflect.Type]content{
		reflect.TypeFor[page]():        api.Paths[table+"records"]["get"].Responses["200"],
		reflect.TypeFor[countJSON]():   api.Paths[table+"count"]["get"].Responses["200"],
		reflect.TypeFor[batchJSON]():   batch.RequestBody,
		reflect.TypeFor[resultsJSON](): batch.Responses["207"],
		reflect.TypeFor[failure]():     batch.Responses["default"],

		reflect.TypeFor[transactionJSON](): transaction.RequestBody,
		reflect.TypeFor[committedJSON]():   transaction.Responses["200"],
		reflect.TypeFor[identityJSON]():    api.Paths[table+"identity"]["get"].Responses["200"],
		reflect.TypeFor[aggregatesJSON]():  api.Paths[table+"query/aggregate"]["post"].Responses["200"],
		reflect.TypeFor[explanationJSON](): api.Paths[table+"query/explain"]["post"].Responses["200"],
		reflect.TypeFor[tallyJSON]():       api.Paths[table+"query/update"]["post"].Responses["200"],
		reflect.TypeFor[doneJSON]():        api.Paths[table+"transaction/outcome"]["post"].Responses["200"],
	} {
		requireMembers(t, of, c.Content["application/json"].Schema)
	}
	groups := api.Paths[table+"groups"]["get"].Responses["200"].Content["application/json"].Schema
	requireMembers(t, reflect.TypeFor[[]groupJSON](), groups.Properties["groups"])
	changes := api.Paths[table+"changes"]["post"].Responses["200"].Content["application/json"].Schema
	changes.Properties["changes"].Items.Properties["ttl"] = new(schema) // a change has expires instead
	requireMembers(t, reflect.TypeFor[changesJSON](), changes)
}

func requireMembers(t *testing.T, of reflect.Type, s *schema) {
	if of.Kind() == reflect.Slice && of.Elem().Kind() != reflect.Uint8 {
		requireMembers(t, of.Elem(), s.Items)
	}
	if of.Kind() != reflect.Struct || of == reflect.TypeFor[time.Time]() {
		return
	}
	members := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(of) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			members[name] = f.Type
		}
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(members)), slices.Collect(maps.Keys(s.Properties)), of.Name())
	for name, member := range members {
		requireMembers(t, member, s.Properties[name])
	}
}

func requireBody(t *testing.T, members []string, body content) {
	want := slices.Clone(members)
	for _, name := range members {
		if isKeyParam(name) {
			want = append(want, name+"_base64")
		}
	}
	require.ElementsMatch(t, want, body.Content["application/json"].Schema.members())
}

func (s *schema) members() []string {
	names := slices.Collect(maps.Keys(s.Properties))
	for _, part := range s.AllOf {
		names = append(names, part.members()...)
	}
	slices.Sort(names)
	return slices.Compact(names) // a part of allOf may narrow a member of another part
}

func TestEveryOperationHasAnIDOfItsOwn(t *testing.T) {
	var api struct {
		Paths map[string]map[string]described
	}
	openapi.Load(t, &api)
	taken := map[string]bool{"": true}
	for path, methods := range api.Paths {
		for method, operation := range methods {
			require.False(t, taken[operation.OperationID], "%s %s", method, path)
			taken[operation.OperationID] = true
		}
	}
}

func TestOpenAPIHasHeadersRequiredBodiesAndErrors(t *testing.T) {
	var api struct {
		Paths map[string]map[string]described
	}
	openapi.Load(t, &api)
	optionalBody := strings.Fields(`putRecord putRecordByPath updateRecord updateRecordByPath createTable
		readChanges pollGroup commitGroup leaveGroup`)
	for path, methods := range api.Paths {
		for _, o := range methods {
			has := map[string]bool{}
			for _, p := range o.Parameters {
				has[p.Name] = true
			}
			require.Equal(t, has["hash_key"], has[keyCheckHeader], o.OperationID)
			require.Equal(t, has["sort_key"] && !strings.HasSuffix(path, "/increment"), has["If-Match"], o.OperationID)
			needsBody := o.RequestBody.Content != nil && !slices.Contains(optionalBody, o.OperationID)
			require.Equal(t, needsBody, o.RequestBody.Required, o.OperationID)
			require.Contains(t, o.Responses["default"].Content, "application/json", o.OperationID)
		}
	}
}
