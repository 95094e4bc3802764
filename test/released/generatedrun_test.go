package released

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
)

// This file runs generated cases.

type generatedCase struct {
	name     string
	files    []generatedFile
	commands []string
	// outputs has the standard output of each command, once the case has run.
	outputs []string
	// status is the exit status of a case that has had a process to itself.
	status int
}

type generatedFile struct {
	name string
	text string // empty for a workbook
	rows grid
}

// Each case of the shell begins and ends with these commands.
const (
	emptyTable  = "delete --where 'exists($value)' --yes"
	listRecords = "export - -o table"
)

type dice struct{ *rand.Rand }

func (r dice) percent(n int) bool { return r.IntN(100) < n }

func pick[T any](r dice, choices ...T) T { return choices[r.IntN(len(choices))] }

// generate gives each case its own seed. ARION_SEED has no effect, since the recorded results depend on the seeds.
func generate(kind string, count int, draw func(r dice, name string) generatedCase) []generatedCase {
	cases := make([]generatedCase, count)
	for i := range cases {
		name := fmt.Sprint(kind, i)
		var seed [32]byte
		copy(seed[:], name)
		cases[i] = draw(dice{rand.New(rand.NewChaCha8(seed))}, name)
		cases[i].name = name
	}
	return cases
}

// caseCounts says how many cases of each kind are generated.
type caseCounts struct{ files, statements, sequences, programs int }

var (
	allCases = caseCounts{files: 2000, statements: 500, sequences: 200, programs: 400}
	// The sample's files fill a table, so that the same cases run alone as among allCases.
	sampleOfCases = caseCounts{files: casesPerTable, statements: 20, sequences: 8, programs: 20}
)

func (n caseCounts) generate() (ofShell, ofPython []generatedCase) {
	ofShell = slices.Concat(generate("file", n.files, fileCase), generate("statement", n.statements, statementCase))
	return ofShell, generate("python", n.sequences, pythonCase)
}

func (n caseCounts) generateGo() []generatedCase { return generate("go", n.programs, goCase) }

// runGenerated returns the cases of the shell and of Python with their outputs. checkout has the Python client.
func (b *scriptBox) runGenerated(checkout string, counts caseCounts) []generatedCase {
	cases, sequences := counts.generate()
	for _, c := range cases {
		for _, file := range c.files {
			b.write(file)
		}
	}
	b.createTable("ordered --model ordered")
	b.createTable("bins --model bins")
	b.runInShells("first", cases)
	b.runInPython(checkout, sequences)
	return append(cases, sequences...)
}

func (b *scriptBox) write(file generatedFile) {
	if file.text == "" {
		var err error
		file.text, err = workbook(file.rows)
		require.NoError(b.t, err)
	}
	require.NoError(b.t, os.WriteFile(filepath.Join(b.dir, file.name), []byte(file.text), 0o600))
}

func (b *scriptBox) createTable(words string) {
	step, output := b.run("arion table create --partitions 2 --replicas 1 "+words, patience)
	require.Zero(b.t, step.status, output)
}

// Starting a process costs more than running a case. So most cases share one, and show their status only through the
// JSON members error.exit and rejected. The first cases of each table run alone.
const casesPerTable, casesAlone = 250, 5

func (b *scriptBox) runInShells(tablePrefix string, cases []generatedCase) {
	var shells errgroup.Group
	shells.SetLimit(4) // they mostly wait for the disk
	for some := range slices.Chunk(cases, casesPerTable) {
		table := tablePrefix + "-" + some[0].name
		b.createTable(table)
		shells.Go(func() error {
			alone := min(casesAlone, len(some))
			for i := range alone {
				if err := b.runShell(table, some[i:i+1]); err != nil {
					return err
				}
			}
			return b.runShell(table, some[alone:])
		})
	}
	require.NoError(b.t, shells.Wait())
}

// endOfOutput matches the result of the command that follows each command of a case.
var endOfOutput = regexp.MustCompile(`\{"verb":"version".*\n`)

func (b *scriptBox) runShell(table string, cases []generatedCase) error {
	var script, errs strings.Builder
	for _, c := range cases {
		for _, command := range c.commands {
			script.WriteString(command + "\nversion\n")
		}
	}
	shell := exec.CommandContext(b.t.Context(), b.program, "shell", "--keep-going", "-o", "json", "--table", table)
	shell.Dir, shell.Env = b.dir, append(slices.Clip(b.env), "GOMAXPROCS=1", "GOGC=400") // saves processor time
	shell.Stdin, shell.Stderr = strings.NewReader(script.String()), &errs
	out, err := shell.Output()
	outputs := endOfOutput.Split(string(out), -1)
	for i, c := range cases {
		if len(outputs) <= len(c.commands) {
			return fmt.Errorf("the shell has ended at %s: %w\n%s", c.name, err, errs.String())
		}
		cases[i].outputs, outputs = outputs[:len(c.commands)], outputs[len(c.commands):]
	}
	if len(cases) == 1 {
		cases[0].status = shell.ProcessState.ExitCode()
	}
	return nil
}

func (b *scriptBox) runInPython(checkout string, cases []generatedCase) {
	b.createTable("python")
	proxy := httptest.NewServer(denyingProxy(b.replica))
	defer proxy.Close()
	input, err := json.Marshal(commandsOf(cases))
	require.NoError(b.t, err)
	var errs strings.Builder
	address := proxy.Listener.Addr().String()
	python := exec.CommandContext(b.t.Context(), systemPython(), "-B", "calls.py", address, "python")
	python.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(checkout, "clients", "python"))
	python.Stdin, python.Stderr = strings.NewReader(string(input)), &errs
	out, err := python.Output()
	require.NoError(b.t, err, errs.String())
	var results [][]string
	require.NoError(b.t, json.Unmarshal(out, &results))
	setOutputs(cases, results)
}

// runGoIn compiles the interpreter of Go programs in another checkout, and runs the cases there.
func runGoIn(t *testing.T, checkout string, cases []generatedCase) {
	dir := filepath.Join(checkout, "test", "goprograms")
	require.NoError(t, os.Mkdir(dir, 0o700))
	for _, file := range []string{"goprogram_test.go", "goprogramcalls_test.go", "testdata/generated/gomain_test.go"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, filepath.Base(file)), []byte(readFile(t, file)), 0o600))
	}
	input, err := json.Marshal(commandsOf(cases))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "programs.json"), input, 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "-C", dir, "test", "-trimpath", "-vet=off").CombinedOutput()
	require.NoError(t, err, "%s", out)
	var results [][]string
	require.NoError(t, json.Unmarshal([]byte(readFile(t, dir, "results.json")), &results))
	setOutputs(cases, results)
}

func commandsOf(cases []generatedCase) (commands [][]string) {
	for _, c := range cases {
		commands = append(commands, c.commands)
	}
	return commands
}

func setOutputs(cases []generatedCase, outputs [][]string) {
	for i := range cases {
		cases[i].outputs = outputs[i]
	}
}

// denyingProxy refuses the requests between /deny and /allow. A table's own denial would begin at an unknown moment.
func denyingProxy(server string) http.HandlerFunc {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
	var denies atomic.Bool
	return func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/deny", r.URL.Path == "/allow":
			denies.Store(r.URL.Path == "/deny")
		case denies.Load():
			http.Error(w, `{"code":"denied_by_table","error":"the table refuses requests"}`, http.StatusForbidden)
		default:
			forward.ServeHTTP(w, r)
		}
	}
}
