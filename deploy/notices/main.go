// Command notices writes the licences and notices of all third-party components in an Arion build. It fails
// if a library's licence is not on the allowed list. It is run by scripts/release/notices.sh.
package main

import (
	"debug/buildinfo"
	"flag"
	"log"
	"os"
	"slices"
)

// A component is a third-party library or data set.
type component struct {
	name     string
	version  string
	kind     string   // the type and namespace of its package URL, such as deb/debian
	licences []string // SPDX expressions
	source   string   // where to get its source code
	note     string
	files    []string // the paths of its licences and notices
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("notices: ")
	var from origin
	flag.StringVar(&from.sysroot, "sysroot", "", "directory with the Debian packages of a cross-compiled program")
	flag.StringVar(&from.conda, "conda", "", "directory of conda-forge's RocksDB, if the program has that one")
	sbom := flag.String("sbom", "", "CycloneDX file to add the non-Go components to")
	flag.Parse()
	if flag.NArg() != 3 {
		log.Fatal("usage: notices [--conda DIRECTORY] [--sysroot DIRECTORY] [--sbom FILE] CHECKOUT PROGRAM OUTPUT")
	}
	if err := os.Chdir(flag.Arg(0)); err != nil {
		log.Fatal(err)
	}
	if err := run(flag.Arg(1), flag.Arg(2), *sbom, from); err != nil {
		log.Fatal(err)
	}
}

func run(program, output, sbom string, from origin) error {
	build, err := buildinfo.ReadFile(program)
	if err != nil {
		return err
	}
	packages, err := listPackages(build)
	if err != nil {
		return err
	}
	standard, err := goComponent(build.GoVersion)
	if err != nil {
		return err
	}
	modules, err := moduleComponents(build.Deps, packages)
	if err != nil {
		return err
	}
	others, err := otherComponents(packages, from)
	if err != nil {
		return err
	}
	text, err := render(slices.Concat(others, []component{standard}, modules))
	if err != nil {
		return err
	}
	if sbom != "" {
		if err := addToSBOM(sbom, others); err != nil {
			return err
		}
	}
	return os.WriteFile(output, []byte(text), 0o644)
}
