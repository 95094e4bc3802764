// Command image writes a container image with the files that it is given, as an OCI layout in a
// tar archive. It needs no daemon, no base image and no network. With --combine, it merges such archives into one
// multi-architecture image.
package main

import (
	"archive/tar"
	"bytes"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// nobody owns the data: servers need no rights of root.
const nobody = 65532

func main() {
	log.SetFlags(0)
	log.SetPrefix("image: ")
	out := flag.String("out", "", "archive to write")
	name := flag.String("name", "arion", "name and tag of the image")
	arch := flag.String("arch", runtime.GOARCH, "architecture of the image's program")
	combining := flag.Bool("combine", false, "combine image archives, one for each architecture")
	flag.Usage = func() {
		_, _ = fmt.Fprintln(flag.CommandLine.Output(),
			"usage: image --out FILE /PATH/IN/IMAGE=FILE ...\n       image --out FILE --combine ARCHIVE ...")
		flag.PrintDefaults()
	}
	flag.Parse()
	if *out == "" || flag.NArg() == 0 {
		flag.Usage()
		os.Exit(2)
	}
	var err error
	if *combining {
		err = combine(*out, *name, flag.Args())
	} else {
		err = write(*out, *name, *arch, flag.Args())
	}
	if err != nil {
		log.Fatal(err)
	}
}

func write(out, name, arch string, files []string) error {
	content, err := archive(files)
	if err != nil {
		return err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return err
	}
	image, err := mutate.AppendLayers(emptyImage(), layer)
	if err != nil {
		return err
	}
	image, err = mutate.ConfigFile(image, configOf(image, arch))
	if err != nil {
		return err
	}
	return writeLayout(out, func(index layout.Path) error { return addNamed(index, image, name) })
}

// emptyImage has OCI's media types. With Docker's, which are the default, skopeo does not find an image in an OCI
// layout by its name.
func emptyImage() v1.Image {
	return mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
}

// writeLayout writes an archive of the OCI layout that fill produces.
func writeLayout(out string, fill func(layout.Path) error) error {
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	index, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	if err := fill(index); err != nil {
		return err
	}
	f, err := os.Create(out)
	if err != nil {
		return err
	}
	defer f.Close()
	w := tar.NewWriter(f)
	if err := w.AddFS(os.DirFS(dir)); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return f.Close()
}

func configOf(image v1.Image, arch string) *v1.ConfigFile {
	c, err := image.ConfigFile()
	if err != nil {
		log.Fatal(err) // what was just made can be read
	}
	c = c.DeepCopy()
	c.OS, c.Architecture = "linux", arch
	c.Config = v1.Config{
		Entrypoint: []string{"/usr/bin/arion"}, User: fmt.Sprint(nobody), Env: []string{"PATH=/usr/bin"},
		Volumes: map[string]struct{}{"/data": {}}, ExposedPorts: map[string]struct{}{"34601/tcp": {}, "34801/tcp": {}},
		Cmd: []string{"onebox", "--container"},
	}
	return c
}

// archive holds the files, each PATH=SOURCE, and an empty /data. The same files give the same
// archive.
func archive(files []string) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	made := map[string]bool{"/": true}
	var folder func(path string, mode int64, owner int) error
	folder = func(path string, mode int64, owner int) error {
		if made[path] {
			return nil
		}
		made[path] = true
		if err := folder(filepath.Dir(path), 0o755, 0); err != nil {
			return err
		}
		return w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: path[1:] + "/", Mode: mode, Uid: owner, Gid: owner})
	}
	if err := folder("/data", 0o700, nobody); err != nil {
		return nil, err
	}
	if err := folder("/tmp", 0o1777, 0); err != nil {
		return nil, err
	}
	for _, file := range files {
		path, source, ok := strings.Cut(file, "=")
		if !ok || !filepath.IsAbs(path) {
			return nil, fmt.Errorf("%q is not /PATH/IN/IMAGE=FILE", file)
		}
		content, err := os.ReadFile(source)
		if err != nil {
			return nil, err
		}
		if err := folder(filepath.Dir(path), 0o755, 0); err != nil {
			return nil, err
		}
		if err := w.WriteHeader(&tar.Header{Name: path[1:], Mode: 0o755, Size: int64(len(content))}); err != nil {
			return nil, err
		}
		if _, err := w.Write(content); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return b.Bytes(), err
}
