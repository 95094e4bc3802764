package repl

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

func TestSecretsStayOutOfTheHistory(t *testing.T) {
	for line, want := range map[string]bool{
		"copy_oxia host:6648 --token abc":          true,
		"copy_oxia host:6648 --token=abc":          true,
		"changes --to nats://ada:abc@host/subject": true,
		"set ada PASSWORD abc":                     true,
		"token list":                               false,
		"changes --to nats://host:4222/subject":    false,
		"grant oidc:ada@example.com reader":        false,
	} {
		assert.Equal(t, want, secrets.MatchString(line), line)
	}
}

func TestHistoryOfEachProfileIsInTheHome(t *testing.T) {
	t.Setenv(HistoryEnv, "")
	t.Setenv("HOME", "/home/ada")
	for profile, want := range map[string]string{"": "", "prod": ".prod", "../../../etc/x": ".x"} {
		require.Equal(t, "/home/ada/.arion_history"+want, historyFile(profile))
	}
	t.Setenv("HOME", "")
	require.Empty(t, historyFile("prod"))
}

func TestHistoryThatCannotBeTidiedIsKept(t *testing.T) {
	t.Chdir(t.TempDir())
	file, err := os.Create("history")
	require.NoError(t, err)
	defer file.Close()
	unwritable := fmt.Sprint("/dev/fd/", file.Fd()) // not even root can create a file beside it
	long := "a\na\n" + strings.Repeat("x", 1<<20) + "\nb\n"
	for path, text := range map[string]string{unwritable: "a\na\n", "long": long} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		tidy(path)
		kept, err := os.ReadFile(path)
		require.NoError(t, err)
		require.True(t, text == string(kept), path)
	}
}

func TestOnlyARegularHistoryFileIsMadePrivate(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("file", nil, 0o600))
	require.NoError(t, os.Mkdir("directory", 0o700))
	for path, want := range map[string]os.FileMode{"file": 0o600, "directory": 0o755} {
		require.NoError(t, os.Chmod(path, 0o755))
		protect(path)
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.Equal(t, want, info.Mode().Perm(), path)
	}
}

// The variable names one file for all profiles.
func TestHistoryVariableWinsOverTheProfile(t *testing.T) {
	t.Setenv(HistoryEnv, os.DevNull)
	require.Equal(t, os.DevNull, historyFile("prod"))
}

// Other shells keep the file open to append to it, so it is replaced only if there is a reason. Its
// replacement holds keys and values, and must be private from the start.
func TestWhenTheHistoryFileIsReplaced(t *testing.T) {
	for text, replaced := range map[string]bool{"a\nb\n": false, "a\nb\na\n": true} {
		path := filepath.Join(t.TempDir(), "history")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		before, err := os.Stat(path)
		require.NoError(t, err)

		tidy(path)
		after, err := os.Stat(path)
		require.NoError(t, err)
		require.Equal(t, replaced, !os.SameFile(before, after), "%q", text)
		require.Zero(t, after.Mode().Perm()&0o077)
		require.NoFileExists(t, path+".tmp")
	}
}

func TestNoMistypedPasswordIsSaved(t *testing.T) {
	skip.IfShort(t)
	for keys, recalled := range map[string]bool{
		"auth hunter2":                                false,
		"HELLO 3 AUTH bob hunter2":                    false,
		"user passwd bob hunter2":                     false,
		"user passwd hunter2":                         false,
		"usr paswd bob hunter2":                       false,
		"user add bob hunter2":                        false,
		"user passwd bob|hunter2":                     false,
		"login bob|hunter2":                           false,
		"alter user bob identified by 'hunter2'":      false,
		"config set requirepass hunter2":              false,
		"ls --pass hunter2":                           false,
		"use bob:hunter2@host:6379":                   false,
		"use arion_hunter2" + strings.Repeat("x", 36): false,
		"hunter2":                     true,
		"hunter2's":                   true,
		"atuh hunter2":                true,
		"whoami -p hunter2":           true,
		"table show missing; hunter2": true,
	} {
		atPrompt(t, keys, func(t *testing.T, y *typist) {
			y.history = loadHistory(filepath.Join(t.TempDir(), "history"))
			valid := []string{"set auth pass 1", "get login secret", "table show missing"}
			y.types(append(strings.Split(keys, "|"), valid...)...)
			require.Equal(t, valid, loadHistory(y.history.path).lines)
			require.Equal(t, recalled, strings.Contains(strings.Join(y.history.lines, " "), "hunter2"))
		})
	}
}

func TestHistoryFileHasOneLineForEachEntry(t *testing.T) {
	path := filepath.Join(t.TempDir(), "history")
	var old []byte
	for n := range historyLines {
		old = fmt.Appendln(old, n)
	}
	require.NoError(t, os.WriteFile(path, append(old, "a\ufddab\n"...), 0o600))
	h := loadHistory(path)
	h.remember("c\n\td", true)
	require.Equal(t, []string{"a\nb", "c\n\td"}, h.lines[historyLines-2:])
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(old[len("0\n"):])+"a\ufddab\nc\ufdda\ufdd9d\n", string(text))
}
