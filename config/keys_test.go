package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func loadText(t *testing.T, name, text string) (*Config, error) {
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return Load(path, nil)
}

func TestTypoInAnyKeyIsFoundWithItsLine(t *testing.T) {
	for _, s := range Default().Settings() {
		section, name, _ := strings.Cut(s.Key, ".")
		typo := name[1:2] + name[:1] + name[2:]
		_, err := loadText(t, "a.toml", fmt.Sprintf("[%s]\n# %s = 1\n%[2]s = 1", section, typo))
		require.ErrorContains(t, err, fmt.Sprintf("%s.%s in line 3 is not a setting; did you mean %s?", section, typo, s.Key))
	}
}

func TestAllValuesOfAWrongKindAreNamedAtOnce(t *testing.T) {
	_, err := loadText(t, "a.toml", "[meta]\njoin = \"perhaps\"\n[node]\ndir = [\"a\"]")
	require.ErrorContains(t, err, "meta.join in line 2 must be true or false")
	require.ErrorContains(t, err, "node.dir in line 4 must be a quoted string")
}

func TestUnknownKeyIsAnErrorWhereverItIsWritten(t *testing.T) {
	for name, text := range map[string]string{"a.yaml": "raft: {tikc: 1s}", "a.json": `{"raft": {"tikc": "1s"}}`, "a.toml": `raft = {tikc = "1s"}`} {
		_, err := loadText(t, name, text)
		require.ErrorContains(t, err, "raft.tikc is not a setting; did you mean raft.tick?")
	}
	_, err := Load("", map[string]any{"raft.tikc": "1s"})
	require.ErrorContains(t, err, "tikc")
}

// Three sections have a key called listen, so a line number must go by the section, too.
func TestLineOfASettingInAFileAsPeopleWriteIt(t *testing.T) {
	for name, text := range map[string]string{
		"plain":               "[rpc]\nlisten = 'h:1'\n[raft]\nlisten = []",
		"Windows line ends":   "[rpc]\r\nlisten = 'h:1'\r\n[raft]\r\nlisten = []\r\n",
		"capitals and blanks": "[rpc]\nlisten = 'h:1'\n  [ Raft ] # a = b\n\tLISTEN=[]",
		"dotted keys":         "rpc.listen = 'h:1'\n\n\nraft.listen = []",
	} {
		_, err := loadText(t, "a.toml", text)
		require.ErrorContains(t, err, "raft.listen in line 4 must be a quoted string", name)
	}
}

// The hint is for a value without quotes. Beside one that has them it would mislead.
func TestQuotesAreSuggestedOnlyWhereThereAreNone(t *testing.T) {
	for value, hinted := range map[string]bool{`100ms`: true, `"100ms" x`: false} {
		_, err := loadText(t, "a.toml", "[raft]\ntick = "+value)
		require.ErrorContains(t, err, "raft.tick")
		require.Equal(t, hinted, strings.Contains(err.Error(), "must be quoted"), err)
	}
}

func TestKeyThatResemblesNoSettingGetsNoSuggestion(t *testing.T) {
	for _, key := range []string{"gossip.key", "raft.log_shards", "replica.max_scanners", "replica.scanner_ttl"} {
		_, err := loadText(t, "a.toml", key+" = 1")
		require.ErrorContains(t, err, key+" in line 1 is not a setting; remove it")
	}
}
