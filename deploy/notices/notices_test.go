package main

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/skip"
)

type files = map[string]string

func read(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(text)
}

// noticesOf builds a program that links the package "used" of a module with these files, and returns its notices.
func noticesOf(t *testing.T, module files) (string, error) {
	tree := fstest.MapFS{
		"go.mod":           {Data: []byte("module app\nrequire example.com/lib v1.2.3\nreplace example.com/lib => ./lib\n")},
		"main.go":          {Data: []byte(`package main; import _ "example.com/lib/used"; func main() {}`)},
		"lib/go.mod":       {Data: []byte("module example.com/lib\n")},
		"lib/used/used.go": {Data: []byte("package used")},
	}
	for name, text := range module {
		tree["lib/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	t.Chdir(t.TempDir())
	t.Setenv("GOWORK", "off")
	require.NoError(t, os.CopyFS(".", tree))
	_, err := outputOf(exec.Command("go", "build", "-trimpath", "-o", "app"))
	require.NoError(t, err)
	build, err := buildinfo.ReadFile("app")
	require.NoError(t, err)
	packages, err := listPackages(build)
	require.NoError(t, err)
	modules, err := moduleComponents(build.Deps, packages)
	if err != nil {
		return "", err
	}
	return render(modules)
}

func TestNoticesCoverWhatIsLinked(t *testing.T) {
	skip.IfShort(t)
	apache := read(t, "../../LICENSE")
	text, err := noticesOf(t, files{
		"LICENSE.txt":    apache,
		"NOTICE":         "Made by the first authors.",
		"used/LICENSE":   apache,
		"used/NOTICE":    "Made by the second authors.",
		"unused/LICENSE": "Nobody may use this.",
	})
	require.NoError(t, err)
	require.Contains(t, text, "example.com/lib v1.2.3 (Apache-2.0)")
	require.Contains(t, text, "Source: go mod download example.com/lib@v1.2.3")
	require.Contains(t, text, "Made by the first authors.")
	require.Contains(t, text, "Made by the second authors.")
	require.Equal(t, 1, strings.Count(text, strings.TrimSpace(apache)))
	require.NotContains(t, text, "Nobody")
}

func TestUnknownLicenceFails(t *testing.T) {
	skip.IfShort(t)
	apache := read(t, "../../LICENSE")
	for name, tc := range map[string]struct {
		module files
		want   string
	}{
		"none":                {files{"NOTICE": "Made by us."}, "no licence file"},
		"none at the root":    {files{"used/LICENSE": apache}, "no licence file"},
		"empty":               {files{"LICENSE": ""}, "unknown licence"},
		"unknown":             {files{"LICENSE": "Nobody may use this."}, "unknown licence"},
		"unknown for a part":  {files{"LICENSE": apache, "used/COPYING": "Nobody may use this."}, "unknown licence"},
		"forbidden as second": {files{"LICENSE": apache + "\nhttps://www.gnu.org/licenses/agpl.txt\n"}, "licence AGPL-3.0"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := noticesOf(t, tc.module)
			require.ErrorContains(t, err, "example.com/lib v1.2.3")
			require.ErrorContains(t, err, tc.want)
		})
	}
	require.ErrorContains(t, checkLinked([]string{"-Wl,-Bstatic", "-lz", "-luring"}), "-luring")
	require.ErrorContains(t, checkLinked([]string{"-lm", "-lssl"}), "-lssl")
}

func TestProgramOfAnotherCheckoutFails(t *testing.T) {
	_, err := moduleComponents([]*debug.Module{{Path: "example.com/lib", Version: "v1.2.3"}}, nil)
	require.ErrorContains(t, err, "rebuild the program")
}

// A new dependency with an unknown licence is found here, long before somebody makes packages.
func TestLicencesOfArionAreAllowed(t *testing.T) {
	t.Chdir("../..")
	require.NotEmpty(t, read(t, "go.mod")) // Go's test cache must know that the result depends on it
	var packages []goPackage
	for system, cgo := range map[string]string{"linux": "1", "darwin": "0", "windows": "0"} {
		listed, err := listPackages(&debug.BuildInfo{Path: "./cmd/arion", Settings: []debug.BuildSetting{
			{Key: "GOOS", Value: system}, {Key: "CGO_ENABLED", Value: cgo}, {Key: "-tags", Value: "static,netgo,osusergo"},
		}})
		require.NoError(t, err)
		packages = append(packages, listed...)
	}
	var linked []*debug.Module
	seen := map[string]bool{}
	for _, p := range packages {
		require.NoError(t, checkLinked(p.CgoLDFLAGS))
		if p.Module.Version != "" && !seen[p.Module.Path] {
			seen[p.Module.Path] = true
			linked = append(linked, &debug.Module{Path: p.Module.Path, Version: p.Module.Version})
		}
	}
	require.Contains(t, seen, "go.etcd.io/raft/v3")
	require.Contains(t, seen, "github.com/inconshreveable/mousetrap", "which only Windows links")
	_, err := moduleComponents(linked, packages)
	require.NoError(t, err)
}

func TestLibrariesOfTheConsoleAreDescribed(t *testing.T) {
	components := consoleComponents("../../console")
	scripts, err := filepath.Glob("../../console/web/lib/*.js")
	require.NoError(t, err)
	require.Len(t, components, len(scripts))
	for _, c := range components {
		require.Contains(t, strings.ToLower(read(t, c.files[0])), c.title())
	}
}
