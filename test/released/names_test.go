package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/openapi"
)

func TestReleasedSettings(t *testing.T) {
	var entries []string
	for section := range reflect.TypeFor[config.Config]().Fields() {
		if !section.IsExported() {
			continue
		}
		for f := range section.Type.Fields() {
			entries = append(entries, fmt.Sprintf("server %s.%s %s", section.Tag.Get("mapstructure"), f.Tag.Get("mapstructure"), f.Type))
		}
	}
	for _, o := range reconcile.AllOptions() {
		entries = append(entries, "cluster "+o.Name)
	}
	for _, s := range setting.All {
		entries = append(entries, "table "+s.Name)
	}
	Check(t, "settings", entries)
}

// referenceRow is the first two cells of a row in docs/reference, which test/docs holds equal to the code.
var referenceRow = regexp.MustCompile("(?m)^\\| `([^`]+)` \\| ([^|]*)\\|")

func TestReleasedMetrics(t *testing.T) {
	var entries []string
	for _, row := range referenceRow.FindAllStringSubmatch(readFile(t, Root(t), "docs/reference/metrics.md"), -1) {
		entries = append(entries, row[1])
		for label := range strings.FieldsSeq(strings.ReplaceAll(row[2], ",", " ")) {
			entries = append(entries, row[1]+" by "+label)
		}
	}
	Check(t, "metrics", entries)
}

// transcriptValue is what the transcripts put in place of a number that varies.
var transcriptValue = regexp.MustCompile(`(":)[A-Z]\b`)

// TestReleasedJSON reads the shell's transcripts, which show every command in JSON and which other tests hold equal to the code.
func TestReleasedJSON(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(Root(t), "shell/testdata/*.txt"))
	require.NoError(t, err)
	var entries []string
	for _, file := range append(files, filepath.Join(Root(t), "test/oxia/testdata/shell.txt")) {
		for line := range strings.Lines(readFile(t, file)) {
			if !strings.HasPrefix(line, `{"verb":`) {
				continue
			}
			var result map[string]any
			require.NoError(t, json.Unmarshal([]byte(transcriptValue.ReplaceAllString(line, "${1}0")), &result), line)
			entries = append(entries, members(fmt.Sprint(result["verb"], ": "), result)...)
		}
	}
	Check(t, "json", entries)
}

// members lists the paths of all members of a JSON value.
func members(path string, value any) (paths []string) {
	switch value := value.(type) {
	case map[string]any:
		for name, member := range value {
			paths = append(append(paths, path+"."+name), members(path+"."+name, member)...)
		}
	case []any:
		for _, element := range value {
			paths = append(paths, members(path+"[]", element)...)
		}
	}
	return paths
}

// TestReleasedRoutes covers what servers answer by name: HTTP paths, remote commands and calls.
func TestReleasedRoutes(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Replicas: 1})
	a := admin.New(cluster.Connect(t, c.Metas()))
	entries := documentedCalls(t)
	for _, role := range []string{"meta", "replica"} {
		addr := c.Addr(role + "1")
		reply, err := http.Get("http://" + addr + "/")
		require.NoError(t, err)
		var index map[string]string
		require.NoError(t, json.NewDecoder(reply.Body).Decode(&index))
		require.NoError(t, reply.Body.Close())
		for path := range index {
			entries = append(entries, role+" HTTP "+path)
		}
		help, err := a.RemoteCommand(t.Context(), addr, "help")
		require.NoError(t, err)
		for line := range strings.Lines(help) {
			name, _, _ := strings.Cut(strings.TrimSpace(line), " ")
			entries = append(entries, role+" command "+name)
		}
	}
	for _, name := range regexp.MustCompile(`"RPC_\w+"`).FindAllString(readFile(t, Root(t), "idl/pegasus/frame/names.go"), -1) {
		entries = append(entries, "call "+strings.Trim(name, `"`))
	}
	Check(t, "routes", entries)
}

// documentedCalls lists the calls of /api/v1 with their parameters and members. A test of the console holds the description true.
func documentedCalls(t *testing.T) (entries []string) {
	var description struct{ Paths map[string]map[string]any }
	openapi.Load(t, &description)
	for path, methods := range description.Paths {
		for method, call := range methods {
			name := strings.ToUpper(method) + " /api/v1" + path
			entries = append(append(entries, name), properties(name+" ", call)...)
		}
	}
	return entries
}

func properties(path string, node any) (paths []string) {
	switch node := node.(type) {
	case []any:
		for _, element := range node {
			paths = append(paths, properties(path, element)...)
		}
	case map[string]any:
		if node["in"] == "query" {
			paths = append(paths, fmt.Sprint(path, "?", node["name"]))
		}
		named, _ := node["properties"].(map[string]any)
		for name, schema := range named {
			paths = append(append(paths, path+"."+name), properties(path+"."+name, schema)...)
		}
		for _, key := range slices.Sorted(maps.Keys(node)) {
			if key != "properties" {
				paths = append(paths, properties(path, node[key])...)
			}
		}
	}
	return paths
}
