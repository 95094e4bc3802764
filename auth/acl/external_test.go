package acl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamesOfTheProvider(t *testing.T) {
	for name, valid := range map[string]bool{
		"oidc:ada@example.com":              true,
		"group:a:b c":                       true,
		"oidc:" + strings.Repeat("é", 200):  true,
		"group:" + strings.Repeat("a", 201): false,
		"oidc:":                             false,
		"oidc:ada\n":                        false,
		"oidc:a\u200bb":                     false,
		"user:ada":                          false,
		"ada":                               false,
	} {
		require.Equal(t, valid, ValidExternal(name), "%q", name)
	}
}
