package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func loadSavedAs(t *testing.T, name, text string) (*Config, error) {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return Load(path, nil)
}

func TestSettingsAsEditorsSaveThem(t *testing.T) {
	for name, text := range map[string]string{
		"a.toml": "# Zürich\n[node]\nzone = \"zh\"\n", "A.TOML": "[node]\nzone = \"zh\"\n",
		"a.Yaml": "# Zürich\nnode:\n  zone: zh\n", "a.JSON": "{\"node\":\n{\"zone\": \"zh\"}}\n",
	} {
		utf16 := "\xff\xfe"
		for _, r := range text {
			utf16 += string([]byte{byte(r), 0})
		}
		for _, saved := range []string{
			text, "\ufeff" + text, utf16,
			strings.ReplaceAll(text, "\n", "\r"), strings.ReplaceAll(text, "\n", "\r\n"), "```toml\n" + text + "```\n",
		} {
			c, err := loadSavedAs(t, name, saved)
			require.NoError(t, err, "%s: %q", name, saved)
			require.Equal(t, "zh", c.Node.Zone, "%s: %q", name, saved)
		}
	}
}

func TestUnreadableSettingsNameTheCause(t *testing.T) {
	for _, tc := range []struct{ name, text, want string }{
		{"A.TOML", "\ufeff[node]\rzoen = \"zh\"\r", "in line 2 is not a setting"},
		{"a.toml", "[node]\nzone\u00a0= \"zh\"\n", "line 2 contains a no-break space"},
		{"a.toml", "[node]\n# Z\xfcrich\n", "line 2: it is not valid UTF-8; save the file as UTF-8"},
		{"a.conf", "[node]\n", "must end in .toml"},
		{"a.toml", strings.Repeat("#", maxFile+1), "line 1 is longer than the limit of 4 MiB"},
	} {
		_, err := loadSavedAs(t, tc.name, tc.text)
		require.ErrorContains(t, err, tc.want)
	}
}
