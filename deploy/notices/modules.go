package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// goPackage holds the fields of a package that are read from the output of go list.
type goPackage struct {
	ImportPath string
	Dir        string
	CgoLDFLAGS []string
	Module     struct{ Path, Version, Dir string }
}

// listPackages returns the packages linked into a program, using the platform and build tags that it was
// built with.
func listPackages(build *debug.BuildInfo) ([]goPackage, error) {
	list := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,CgoLDFLAGS,Module")
	list.Env = append(os.Environ(), "GOWORK=off")
	for _, setting := range build.Settings {
		switch setting.Key {
		case "GOOS", "GOARCH", "CGO_ENABLED":
			list.Env = append(list.Env, setting.Key+"="+setting.Value)
		case "-tags":
			list.Args = append(list.Args, "-tags="+setting.Value)
		}
	}
	list.Args = append(list.Args, build.Path)
	text, err := outputOf(list)
	if err != nil {
		return nil, err
	}
	var packages []goPackage
	for decoder := json.NewDecoder(strings.NewReader(text)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// goComponent returns the component for Go's runtime and standard library.
func goComponent(version string) (component, error) {
	c := component{name: "Go", version: strings.TrimPrefix(version, "go"), source: "https://go.dev/dl/"}
	root, err := outputOf(exec.Command("go", "env", "GOROOT"))
	if err != nil {
		return c, err
	}
	err = c.findLicences([]string{root})
	return c, err
}

// moduleComponents returns a component for each module listed in a program's build information.
func moduleComponents(modules []*debug.Module, packages []goPackage) ([]component, error) {
	// A module may include third-party code with its own licence file, so search every directory from each
	// linked package up to the module's root.
	directories := map[string][]string{}
	for _, p := range packages {
		module := p.Module.Path + " " + p.Module.Version
		for dir := p.Dir; p.Module.Dir != "" && strings.HasPrefix(dir, p.Module.Dir); dir = filepath.Dir(dir) {
			directories[module] = append(directories[module], dir)
		}
	}
	var all []component
	for _, module := range modules {
		source := fmt.Sprintf("go mod download %s@%s", module.Path, module.Version)
		c := component{name: module.Path, version: module.Version, source: source}
		dirs, ok := directories[c.title()]
		if !ok {
			return nil,
				fmt.Errorf("the program was built with %s, which this checkout does not use: rebuild the program", c.title())
		}
		if err := c.findLicences(dirs); err != nil {
			return nil, fmt.Errorf("%s: %w", c.title(), err)
		}
		all = append(all, c)
	}
	return all, nil
}

var (
	licenceName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying)([._-].*)?$`)
	noticeName  = regexp.MustCompile(`(?i)^(notice|patents|copyright)(\.txt|\.md)?$`)
)

// findLicences fills in c.files and c.licences from the licence and notice files in a module's directories.
// The module's root directory must contain a licence.
func (c *component) findLicences(dirs []string) error {
	slices.Sort(dirs) // sorting puts the root first
	for _, dir := range slices.Compact(dirs) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return err
		}
		for _, entry := range entries {
			file := filepath.Join(dir, entry.Name())
			switch {
			case entry.IsDir() || filepath.Ext(file) == ".go":
			case noticeName.MatchString(entry.Name()):
				c.files = append(c.files, file)
			case licenceName.MatchString(entry.Name()):
				licences, err := classify(file)
				if err != nil {
					return err
				}
				c.files = append(c.files, file)
				c.licences = append(c.licences, licences...)
			}
		}
		if len(c.licences) == 0 {
			return fmt.Errorf("there is no licence file in %s", dir)
		}
	}
	slices.Sort(c.licences)
	c.licences = slices.Compact(c.licences)
	return nil
}

func outputOf(cmd *exec.Cmd) (string, error) {
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return strings.TrimSpace(string(out)), nil
}
