package sim

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
)

var (
	mutantSeedsFlag = flag.Int("sim.mutant-seeds", 0, "how many seeds TestMutantsAreFound may run for each mutant")
	mutantBuildFlag = flag.String("sim.mutant-build", "", "a file that keeps the build of the mutants for further runs")
)

// A mutant is this store with a mistake in it. The sources are replaced while the compiler reads
// them (go build -overlay), so no trace of it is in the product.
type mutant struct {
	name  string
	edits []edit
}

// An edit replaces text that occurs exactly once in a file.
type edit struct{ file, old, new string }

// mutantVariable is the environment variable that switches a mutant on.
const mutantVariable = "ARION_MUTANT"

// TestMutantsFit notices sources that have moved away under the mutants.
func TestMutantsFit(t *testing.T) { writeOverlay(t) }

// TestMutantsAreFound proves the judge. Each mutant meets one seed after the other, as in any search,
// until a check fails. The same schedule must then pass without the mistake.
func TestMutantsAreFound(t *testing.T) {
	if *mutantSeedsFlag == 0 {
		t.Skip("takes many minutes; needs -sim.mutant-seeds")
	}
	build := buildMutants(t)
	for _, m := range planted {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			var spent tally
			for seed := max(*seedFlag, 1); spent.runs < *mutantSeedsFlag; seed++ {
				s := generate(seed, *stepsFlag)
				broken, err := program{build, []string{mutantVariable + "=" + m.name}}.try(s)
				require.NoError(t, err)
				if spent.add(broken); broken.check == "" {
					continue
				}
				s.steps = s.steps[:min(broken.steps, len(s.steps))]
				sound, err := program{path: build}.try(s)
				require.NoError(t, err)
				if sound.check == "" {
					t.Logf("found by seed %d after %v\n%.400s", s.seed, spent, broken.summary)
					return
				}
				t.Errorf("seed %d fails without the mistake: %.400s", s.seed, sound.summary)
			}
			t.Errorf("not found in %v", spent)
		})
	}
}

// buildMutants builds these tests with all mutants in them.
func buildMutants(t *testing.T) (path string) {
	if path = *mutantBuildFlag; path == "" {
		path = filepath.Join(t.TempDir(), "mutants.test")
	} else if _, err := os.Stat(path); err == nil {
		return path
	}
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-trimpath", "-vet=off", "-tags=invariants", "-overlay", writeOverlay(t), "-o", path, "./test/sim")
	build.Dir = cluster.Root()
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return path
}

// writeOverlay writes the changed sources, and returns the list of them that go build reads.
func writeOverlay(t *testing.T) string {
	root, sources := cluster.Root(), map[string]string{}
	for _, m := range planted {
		for _, e := range m.edits {
			path := filepath.Join(root, e.file)
			if sources[path] == "" {
				text, err := os.ReadFile(path)
				require.NoError(t, err)
				sources[path], sources[filepath.Join(filepath.Dir(path), "mutant.go")] = string(text), switchFor(t, path)
			}
			require.Equal(t, 1, strings.Count(sources[path], e.old), "%q must occur once in %s: adapt the mutant %s", e.old, e.file, m.name)
			sources[path] = strings.Replace(sources[path], e.old, strings.ReplaceAll(e.new, "MUTANT", fmt.Sprintf("(mutant == %q)", m.name)), 1)
		}
	}
	dir, replace := t.TempDir(), map[string]string{}
	for path, text := range sources {
		replace[path] = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		require.NoError(t, os.WriteFile(replace[path], []byte(text), 0o600))
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	path := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(path, list, 0o600))
	return path
}

// switchFor returns a source file that tells the package of another which mutant it is.
func switchFor(t *testing.T, path string) string {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly)
	require.NoError(t, err)
	return fmt.Sprintf("package %s\n\nimport \"os\"\n\nvar mutant = os.Getenv(%q)\n", file.Name, mutantVariable)
}
