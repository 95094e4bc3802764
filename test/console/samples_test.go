package console_test

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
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

// sampleClients has the published Python clients of Aerospike and Oxia.
const sampleClients = "../../.build/tools/sample-clients/bin/python"

// sample returns the code that the Data page shows in a language for a call of a model, on the table that is named
// after the model. The call may use the functions utf8 and key, which takes a sort key, and the constant value. The
// result is empty if the page offers no such code.
func (s *stage) sample(model, language, call string) string {
	evaluate[bool](s, fmt.Sprintf(`window.sample = null;
		import('./models.js').then(({models: {%s: model}}) => {
			const bytes = digits => Uint8Array.from(digits.match(/../g), pair => parseInt(pair, 16));
			const utf8 = text => new TextEncoder().encode(text);
			const key = sortKey => [bytes('%x'), utf8(sortKey)], value = bytes('%x');
			const opening = model.open({table: '"%[1]s"', metas: '"%[4]s"', node: %q, secured: %t})[%q];
			sample = opening ? opening + '\n' + model.%s[%[7]q] : '';
		}), true`, model, sampleKey, sampleValue, s.cluster.Metas()[0], s.cluster.Addr(s.cluster.Replicas()[0]),
		s.certs != "", language, call))
	s.until("sample !== null")
	return evaluate[string](s, "sample")
}

// goProgram adds to samples what an editor would: the imports, and the uses of their results.
func goProgram(samples []string) string {
	var blocks, imports strings.Builder
	for _, code := range samples {
		for _, result := range []string{"result", "version"} {
			if strings.Contains(code, result+", err :=") {
				code += "\n_ = " + result
			}
		}
		fmt.Fprintf(&blocks, "{\n%s\nif err != nil { panic(err) }\n}\n", code)
	}
	for use, path := range map[string]string{
		"time.": "time", "tls.": "crypto/tls", "x509.": "crypto/x509", "client.Open": "github.com/arionkv/arion/client",
		"aerospike.": "github.com/aerospike/aerospike-client-go/v8",
	} {
		if strings.Contains(blocks.String(), use) {
			fmt.Fprintf(&imports, "import %q\n", path)
		}
	}
	return `package main
		import ("context"; "fmt"; "os")
		` + imports.String() + `
		var ctx = context.Background()
		func main() {
			if err := os.Chdir(os.Args[1]); err != nil { panic(err) }
			` + blocks.String() + "}"
}

// runSamples is trySamples for code that must succeed.
func (s *stage) runSamples(model, language string, samples []string) string {
	out, err := s.trySamples(model, language, samples)
	require.NoError(s, err, strings.Join(samples, "\n"))
	return out
}

// trySamples runs code in a directory that has the file ca.crt, if the cluster has one, and returns the output.
func (s *stage) trySamples(model, language string, samples []string) (string, error) {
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
		if model == "bins" { // only this module requires Aerospike's client
			cmd.Dir, cmd.Env = "../clients", []string{"GOWORK=off"}
		}
	case "Python":
		interpreter := "/usr/bin/python3"
		if model != "records" {
			interpreter, err = filepath.Abs(sampleClients)
			require.NoError(s, err)
		}
		cmd = exec.CommandContext(s.Context(), interpreter, "-B", "-c", strings.Join(samples, "\n"))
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
	cmd.Env = slices.Concat(os.Environ(), cmd.Env, []string{
		"ARION_TOKEN=" + sampleToken, "NODE_EXTRA_CA_CERTS=ca.crt", "PYTHONPATH=" + python,
		"ARION_USER=shop", "ARION_PASSWORD=secret", "ARION_SERVER_NAME=" + s.cluster.Replicas()[0],
	})
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, &stderr)
	}
	return string(out), nil
}

func (s *stage) checkRecordsSamples() {
	table := s.client.Table("records")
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
		out := s.runSamples("records", language, []string{
			s.sample("records", language, fmt.Sprintf("put(key(%q), null, value, 3600)", created)),
			s.sample("records", language, fmt.Sprintf("put(key(%q), %s, value, null)", edited, old(edited))),
			s.sample("records", language, fmt.Sprintf("del(key(%q), %s)", deleted, old(deleted))),
			s.sample("records", language, fmt.Sprintf("get(key(%q))", created)) + separator + printing,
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

func (s *stage) checkOrderedSamples() {
	table := s.client.Table("ordered").Ordered()
	for _, language := range []string{"Go", "Python"} {
		key := func(name string) string { return "/-'\"%$\\ é/" + language + name }
		sample := func(call, name, rest string) string {
			return s.sample("ordered", language, fmt.Sprintf("%s([utf8(%q)], %s)", call, key(name), rest))
		}
		old := func(name string) string {
			_, err := table.Put(s.Context(), key(name), []byte("old"))
			require.NoError(s, err)
			r, err := table.Get(s.Context(), key(name))
			require.NoError(s, err)
			return fmt.Sprintf("{version: JSON.rawJSON('%d')}", r.Version)
		}
		if language == "Python" && s.certs != "" {
			require.Empty(s, sample("get", "created", ""), "Oxia's Python client cannot log in")
			continue
		}
		out := s.runSamples("ordered", language, []string{
			sample("put", "created", "null, value"), sample("put", "edited", old("edited")+", value"),
			sample("del", "deleted", old("deleted")), sample("get", "created", "") + "\n" + printValue[language],
		})
		require.Contains(s, out, hex.EncodeToString([]byte(sampleValue)), language)
		r, err := table.Get(s.Context(), key("edited"))
		require.NoError(s, err, language)
		require.Equal(s, sampleValue, string(r.Value), language)
		_, err = table.Get(s.Context(), key("deleted"))
		require.ErrorIs(s, err, client.ErrNotFound, language)
	}
}

func (s *stage) checkBinsSamples() {
	blob := base64.StdEncoding.EncodeToString([]byte(sampleValue))
	all := fmt.Sprintf(`{"blob":{"b64":%q},"gone":1,"items":[1,"a",true,{"k":2.5}],"text":"'\"\\ é"}`, blob)
	edited := strings.Replace(all, `"gone":1`, `"more":2`, 1)
	old := fmt.Sprintf("{version: 1, value: {utf8: %q}}", all)
	for language, printing := range map[string]string{
		"Go": `fmt.Printf("%x", record.Bins["blob"])`, "Python": `print(bins["blob"].hex())`,
	} {
		set := language
		sample := func(call, name, rest string) string {
			return s.sample("bins", language, fmt.Sprintf("%s([%q, %q].map(utf8), %s)", call, set, name, rest))
		}
		create := func(name string) string { return sample("put", name, fmt.Sprintf("null, utf8(%q), 3600", all)) }
		var out string
		// Aerospike's clients time out after one second, which a busy machine can exceed.
		cluster.Eventually(s, 5*patience, "the samples in "+language, func() (err error) {
			set += "x" // an earlier attempt may have written some records
			out, err = s.trySamples("bins", language, []string{
				create("created é"), create("int:7"), create("touched"), create("deleted"),
				sample("put", "int:7", fmt.Sprintf("%s, utf8(%q), null", old, edited)),
				sample("put", "touched", fmt.Sprintf("%s, utf8(%q), 0", old, all)),
				sample("del", "deleted", old), sample("get", "created é", "") + "\n" + printing,
			})
			if err != nil {
				require.Regexp(s, `(?i)timed? ?out|failed to connect`, err.Error())
			}
			return err
		})
		require.Contains(s, out, hex.EncodeToString([]byte(sampleValue)), language)

		var stored struct {
			Rows []struct {
				Key, Bins json.RawMessage
				Expires   any
			}
		}
		require.NoError(s, json.Unmarshal([]byte(s.asRoot("bins scan "+set+" --table bins")), &stored))
		want := map[string]string{`"created é"`: all, "7": edited, `"touched"`: all}
		require.Len(s, stored.Rows, len(want), language)
		for _, r := range stored.Rows {
			require.JSONEq(s, want[string(r.Key)], string(r.Bins), "%s %s", language, r.Key)
			require.Equal(s, string(r.Key) == `"touched"`, r.Expires == nil, "%s %s", language, r.Key)
		}
	}
}

// asRoot returns the output of a command of the shell, in JSON.
func (s *stage) asRoot(line string) string {
	var out strings.Builder
	session := &command.Session{
		Metas: s.cluster.Metas(), Timeout: patience, Printer: &render.Printer{Out: &out, Err: &out, Format: render.JSON},
	}
	if s.certs != "" {
		session.Cert = filepath.Join(s.certs, cert.Root)
	}
	defer session.Close()
	commands, err := parse.Line(line)
	require.NoError(s, err)
	require.Zero(s, session.Run(s.Context(), commands[0]), "%s: %s", line, &out)
	return out.String()
}

func (s *stage) checkSamples() {
	cluster.DependOnCheckout()
	if _, err := os.Stat(sampleClients); err != nil {
		skip.Missing(s.T, "the Python clients of Aerospike and Oxia")
	}
	s.open("")
	evaluate[bool](s, `window.names = null; import('./models.js').then(m => names = Object.keys(m.models)), true`)
	s.until("names !== null")
	checks := map[string]func(){
		"records": s.checkRecordsSamples, "ordered": s.checkOrderedSamples, "bins": s.checkBinsSamples,
	}
	for _, model := range evaluate[[]string](s, "names") {
		require.Contains(s, checks, model)
		s.tableWith(model, admin.CreateOptions{Model: model})
		checks[model]()
	}
}

func TestCodeSamplesRun(t *testing.T) {
	t.Run("without logins", func(t *testing.T) { newStage(t).checkSamples() })
	t.Run("with logins", func(t *testing.T) {
		s := securedStage(t)
		s.changeAccess(acl.Change{Do: acl.DoGrant, User: "shop", Role: "writer", Tables: "*"},
			acl.Change{Do: acl.DoAddToken, User: "shop", Hash: secrets.HashToken(sampleToken)})
		s.setPassword("shop", "secret")
		s.awaitAccess()
		s.checkSamples()
	})
}
