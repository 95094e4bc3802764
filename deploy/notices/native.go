package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	commonLicences = "/usr/share/common-licenses/"
	gccLicence     = "GPL-3.0-or-later WITH GCC-exception-3.1"
)

// A library describes a linked C or C++ library. Its licence is hard-coded, because Debian's copyright files
// also cover programs and build scripts that are not linked into Arion.
type library struct {
	name    string // the name used with the linker's -l flag
	licence string
	common  string // the file in commonLicences that its copyright file refers to
	note    string

	// conda is the conda-forge package that may be used instead of Debian's. condaSource is the URL of its
	// source code, with %s in place of the version.
	conda, condaSource string
}

// origin says where the native libraries of a program came from. The zero value means this system's packages.
type origin struct {
	conda   string // the directory of conda-forge's RocksDB
	sysroot string // the directory that scripts/release/fetch-sysroot.sh has filled
}

var libraries = []library{
	{
		name: "rocksdb", licence: "Apache-2.0", common: "Apache-2.0", note: rocksDBNote,
		conda: "rocksdb", condaSource: "https://github.com/facebook/rocksdb/tree/v%s",
	},
	{name: "snappy", licence: "BSD-3-Clause"},
	{name: "lz4", licence: "BSD-2-Clause"},
	{name: "zstd", licence: "BSD-3-Clause"},
	{name: "bz2", licence: "bzip2-1.0.6"},
	{name: "z", licence: "Zlib"},
	{name: "c", licence: "LGPL-2.1-or-later", common: "LGPL-2.1", note: glibcNote},
	{name: "gcc", licence: gccLicence, common: "GPL-3"},
	{
		name: "stdc++", licence: gccLicence, common: "GPL-3",
		conda: "libstdcxx", condaSource: "https://ftp.gnu.org/gnu/gcc/gcc-%s/",
	},
}

// describedElsewhere lists linked libraries that need no entry in libraries: the parts of glibc, and Lua,
// which is built from source.
var describedElsewhere = []string{"m", "dl", "pthread", "lua5.4"}

const rocksDBNote = `RocksDB offers a choice of two licences, and is used under Apache-2.0. It contains code of LevelDB,
Copyright (c) 2011 The LevelDB Authors, under the BSD-3-Clause conditions that are printed for Snappy,
and of xxHash, Copyright (C) Yann Collet, under the BSD-2-Clause conditions that are printed for LZ4.`

const glibcNote = `This is the GNU C Library, which is linked statically. To link Arion with a modified version, install
that version and run scripts/build-static.sh in Arion's source code, https://github.com/arionkv/arion,
at the commit that "arion version" prints.`

// otherComponents returns the components that are not written in Go. A client-only build has no native
// libraries.
func otherComponents(packages []goPackage, from origin) ([]component, error) {
	var all []component
	var flags []string
	for _, p := range packages {
		flags = append(flags, p.CgoLDFLAGS...)
		if p.ImportPath == "github.com/arionkv/arion/console" {
			all = consoleComponents(p.Dir)
		}
	}
	if len(flags) == 0 {
		return all, nil
	}
	if err := checkLinked(flags); err != nil {
		return nil, err
	}
	for _, l := range libraries {
		c, err := l.component(from)
		if err != nil {
			return nil, fmt.Errorf("lib%s: %w", l.name, err)
		}
		all = append(all, c)
	}
	lua, err := luaComponent()
	if err != nil {
		return nil, err
	}
	authorities, err := debianComponent("", "/usr/share/ca-certificates/mozilla", "MPL-2.0")
	authorities.note = "These are Mozilla's CA certificates. They are included only in the container images."
	return append(all, lua, authorities), err
}

// checkLinked returns an error if the linker flags include a library that is not listed in this file.
func checkLinked(flags []string) error {
	for _, flag := range flags {
		name, isLibrary := strings.CutPrefix(flag, "-l")
		known := slices.ContainsFunc(libraries, func(l library) bool { return l.name == name })
		if isLibrary && !known && !slices.Contains(describedElsewhere, name) {
			return fmt.Errorf("unknown licence: add the library linked by %s to deploy/notices/native.go", flag)
		}
	}
	return nil
}

// component returns the component for the installed library. The licence texts always come from Debian,
// because conda-forge installs only some of them.
func (l library) component(from origin) (component, error) {
	archive, err := l.archive(from)
	if err != nil {
		return component{}, err
	}
	c, err := debianComponent(from.sysroot, archive, l.licence)
	if err != nil {
		return c, err
	}
	c.note = l.note
	if l.common != "" {
		c.files = append(c.files, commonLicences+l.common)
	}
	if from.conda == "" || l.conda == "" {
		return c, nil
	}
	c.kind, c.name = "conda", l.conda
	c.version, err = condaVersion(from.conda, l.conda)
	c.source = fmt.Sprintf(l.condaSource, c.version)
	return c, err
}

// archive returns the path of Debian's static library, or a pattern for it.
func (l library) archive(from origin) (string, error) {
	name := "lib" + l.name + ".a"
	if from.sysroot != "" {
		return "*/" + name, nil
	}
	path, err := outputOf(exec.Command("g++", "-print-file-name="+name))
	return filepath.Clean(path), err
}

// condaVersion returns the version of an installed conda package, taken from the name of its metadata file,
// NAME-VERSION-BUILD.json.
func condaVersion(conda, name string) (string, error) {
	records, err := os.ReadDir(filepath.Join(conda, "conda-meta"))
	if err != nil {
		return "", err
	}
	for _, record := range records {
		if parts := strings.Split(record.Name(), "-"); len(parts) == 3 && parts[0] == name {
			return parts[1], nil
		}
	}
	return "", fmt.Errorf("%s is not installed in %s", name, conda)
}

// debianComponent describes the package that has installed a file below root, which is empty for this system.
func debianComponent(root, file, licence string) (component, error) {
	database := "--admindir=" + root + "/var/lib/dpkg"
	found, err := outputOf(exec.Command("dpkg-query", database, "--search", file))
	if err != nil {
		return component{}, err
	}
	owner, _, _ := strings.Cut(found, ": ")
	format := "--showformat=${Package} ${Version} ${source:Package}/${source:Version}"
	fields, err := outputOf(exec.Command("dpkg-query", database, "--show", format, owner))
	if err != nil {
		return component{}, err
	}
	c := component{kind: "deb/debian", licences: []string{licence}}
	var source string
	_, err = fmt.Sscan(fields, &c.name, &c.version, &source)
	c.source = "https://snapshot.debian.org/package/" + source + "/"
	c.files = []string{root + "/usr/share/doc/" + c.name + "/copyright"}
	return c, err
}

func luaComponent() (component, error) {
	version, err := os.ReadFile(".build/lua/version")
	return component{
		kind: "generic", name: "lua", version: strings.TrimSpace(string(version)), licences: []string{"MIT"},
		source: "https://www.lua.org/ftp/", files: []string{".build/lua/copyright"},
	}, err
}

func consoleComponents(dir string) []component {
	files := []string{filepath.Join(dir, "web/lib/LICENSE.txt")}
	return []component{{
		kind: "npm", name: "htm", version: "3.1.1", licences: []string{"Apache-2.0", "MIT"},
		source: "https://github.com/developit/htm", note: "It includes Preact.", files: files,
	}, {
		kind: "npm", name: "uplot", version: "1.6.32", licences: []string{"MIT"},
		source: "https://github.com/leeoniya/uPlot", files: files,
	}}
}
