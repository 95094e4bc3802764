// Package openapi reads the description of the HTTP interface, for the tests that hold it true.
package openapi

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

// Load decodes the description, in which each reference is replaced by the schema that it names.
func Load(t testing.TB, into any) {
	t.Helper()
	var document yaml.Node
	require.NoError(t, yaml.Unmarshal(read(t), &document))
	var named struct {
		Components struct{ Schemas map[string]yaml.Node }
	}
	require.NoError(t, document.Decode(&named))
	resolve(t, &document, named.Components.Schemas)
	require.NoError(t, document.Decode(into))
}

// read looks for the file from the test's directory upwards.
func read(t testing.TB) []byte {
	dir, err := os.Getwd()
	require.NoError(t, err)
	for {
		text, err := os.ReadFile(filepath.Join(dir, "console", "web", "openapi.yaml"))
		if err == nil {
			return text
		}
		require.NotEqual(t, dir, filepath.Dir(dir), "openapi.yaml was not found")
		dir = filepath.Dir(dir)
	}
}

func resolve(t testing.TB, n *yaml.Node, schemas map[string]yaml.Node) {
	if n.Kind == yaml.MappingNode && len(n.Content) == 2 && n.Content[0].Value == "$ref" {
		name := strings.TrimPrefix(n.Content[1].Value, "#/components/schemas/")
		schema, ok := schemas[name]
		require.True(t, ok, "there is no schema %s", name)
		*n = schema
	}
	for _, child := range n.Content {
		resolve(t, child, schemas)
	}
}
