package console_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

const (
	sampleKey   = "-\xff\x00'\"%$`\\ é"
	sampleValue = "\xfe\x00\n'\"%s${x}\\"
	sampleToken = secrets.TokenPrefix + "sample"
)

// printValue has the statement that prints, after the code of a read, the value in hexadecimal.
var printValue = map[string]string{
	"Go": `fmt.Printf("%x", record.Value)`, "Python": "print(value.hex())", "Node": `console.log(value.toString("hex"))`,
	"curl": `| od -An -v -tx1 | tr -d ' \n'`,
}

// sample returns the code that the Data page shows in a language for a call of the model of records. The call may use
// the function key, which takes a sort key, and the constant value.
func (s *stage) sample(language, call string) string {
	evaluate[bool](s, fmt.Sprintf(`window.sample = null;
		import('./models.js').then(({models: {records: model}}) => {
			const bytes = digits => Uint8Array.from(digits.match(/../g), pair => parseInt(pair, 16));
			const key = sortKey => [bytes('%x'), new TextEncoder().encode(sortKey)], value = bytes('%x');
			const place = {table: '"users"', metas: '"%s"', node: %q, secured: %t};
			sample = model.open(place)[%[6]q] + '\n' + model.%[7]s[%[6]q];
		}), true`, sampleKey, sampleValue, s.cluster.Metas()[0], s.cluster.Addr(s.cluster.Replicas()[0]),
		s.certs != "", language, call))
	s.until("sample !== null")
	return evaluate[string](s, "sample")
}

func goProgram(samples []string) string {
	var blocks strings.Builder
	for _, code := range samples {
		if strings.Contains(code, "result, err :=") {
			code += "\n_ = result"
		}
		fmt.Fprintf(&blocks, "{\n%s\nif err != nil { panic(err) }\n}\n", code)
	}
	return `package main
		import ("context"; "fmt"; "os"; "time"; "github.com/arionkv/arion/client")
		func main() {
			if err := os.Chdir(os.Args[1]); err != nil { panic(err) }
			ctx := context.Background()
			` + blocks.String() + "}"
}

// runSamples runs code in a directory that has the file ca.crt, if the cluster has one, and returns the output.
func (s *stage) runSamples(language string, samples []string) string {
	dir := s.TempDir()
	if s.certs != "" {
		require.NoError(s, os.Symlink(filepath.Join(s.certs, cert.AuthorityFile), filepath.Join(dir, "ca.crt")))
	}
	python, err := filepath.Abs("../../clients/python")
	require.NoError(s, err)
	var cmd *exec.Cmd
	switch language {
	case "Go":
		require.NoError(s, os.WriteFile(filepath.Join(dir, "main.go"), []byte(goProgram(samples)), 0o600))
		cmd = exec.CommandContext(s.Context(), "go", "run", "-trimpath", filepath.Join(dir, "main.go"), dir)
	case "Python":
		cmd = exec.CommandContext(s.Context(), "/usr/bin/python3", "-B", "-c", strings.Join(samples, "\n"))
	case "Node":
		cmd = exec.CommandContext(s.Context(), "node", "--input-type=module", "-e", "{"+strings.Join(samples, "}\n{")+"}")
	case "curl":
		cmd = exec.CommandContext(s.Context(), "sh", "-ec", strings.Join(samples, "\n"))
	}
	if language != "Go" { // go needs the module
		cmd.Dir = dir
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	cmd.Env = append(os.Environ(), "ARION_TOKEN="+sampleToken, "NODE_EXTRA_CA_CERTS=ca.crt", "PYTHONPATH="+python)
	out, err := cmd.Output()
	require.NoError(s, err, "%s\n%s", &stderr, strings.Join(samples, "\n"))
	return string(out)
}

func (s *stage) checkSamples() {
	cluster.DependOnCheckout()
	s.table("users")
	s.open("")
	table := s.client.Table("users")
	stored := func(sortKey string) (client.Versioned, error) {
		return table.GetRecord(s.Context(), []byte(sampleKey), []byte(sortKey))
	}
	old := func(sortKey string) string {
		require.NoError(s, table.SetTTL(s.Context(), []byte(sampleKey), []byte(sortKey), []byte("old"), time.Hour))
		r, err := stored(sortKey)
		require.NoError(s, err)
		return fmt.Sprintf("{version: JSON.rawJSON('%d'), ttl: 3600}", r.Version)
	}
	for language, printing := range printValue {
		created := language + " created"
		edited := language + " edited"
		deleted := language + " deleted"
		separator := map[bool]string{true: " ", false: "\n"}[language == "curl"]
		out := s.runSamples(language, []string{
			s.sample(language, fmt.Sprintf("put(key(%q), null, value, 3600)", created)),
			s.sample(language, fmt.Sprintf("put(key(%q), %s, value, null)", edited, old(edited))),
			s.sample(language, fmt.Sprintf("del(key(%q), %s)", deleted, old(deleted))),
			s.sample(language, fmt.Sprintf("get(key(%q))", created)) + separator + printing,
		})
		require.Contains(s, out, hex.EncodeToString([]byte(sampleValue)), language)
		for _, sortKey := range []string{created, edited} {
			r, err := stored(sortKey)
			require.NoError(s, err, sortKey)
			require.Equal(s, sampleValue, string(r.Value), sortKey)
			require.False(s, r.Expires.IsZero(), sortKey)
		}
		_, err := stored(deleted)
		require.ErrorIs(s, err, client.ErrNotFound, deleted)
	}
}

func TestCodeSamplesRun(t *testing.T) {
	t.Run("without logins", func(t *testing.T) { newStage(t).checkSamples() })
	t.Run("with logins", func(t *testing.T) {
		s := securedStage(t)
		s.changeAccess(acl.Change{Do: acl.DoGrant, User: "shop", Role: "writer", Tables: "users"},
			acl.Change{Do: acl.DoAddToken, User: "shop", Hash: secrets.HashToken(sampleToken)})
		s.checkSamples()
	})
}
