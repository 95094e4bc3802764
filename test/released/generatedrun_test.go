package released

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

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

// generate gives each case its own seed.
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

// runGenerated sets the outputs of the cases.
func (b *scriptBox) runGenerated(cases []generatedCase) {
	for _, c := range cases {
		for _, file := range c.files {
			b.write(file)
		}
	}
	b.createTable("ordered --model ordered")
	b.createTable("bins --model bins")
	b.runInShells("first", cases)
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
