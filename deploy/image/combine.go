package main

import (
	"fmt"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// combine writes a multi-architecture image from archives that each hold the image of one architecture.
func combine(out, name string, archives []string) error {
	names, err := annotations(name)
	if err != nil {
		return err
	}
	var combined v1.ImageIndex = empty.Index
	seen := map[string]string{}
	for _, path := range archives {
		image, platform, err := readImage(path)
		if err != nil {
			return fmt.Errorf("reading %s: %w", path, err)
		}
		if other, ok := seen[platform.String()]; ok {
			return fmt.Errorf("%s and %s are both images for %s", other, path, platform)
		}
		seen[platform.String()] = path
		entry := mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: platform}}
		combined = mutate.AppendManifests(combined, entry)
	}
	return writeLayout(out, func(index layout.Path) error {
		return index.AppendIndex(combined, layout.WithAnnotations(names))
	})
}

// readImage reads an archive. The library's reader reports Docker's media types, so the image is rebuilt with OCI's.
func readImage(path string) (v1.Image, *v1.Platform, error) {
	source, err := tarball.ImageFromPath(path, nil)
	if err != nil {
		return nil, nil, err
	}
	config, err := source.ConfigFile()
	if err != nil {
		return nil, nil, err
	}
	layers, err := source.Layers()
	if err != nil {
		return nil, nil, err
	}
	image := emptyImage()
	for _, layer := range layers {
		if image, err = mutate.Append(image, mutate.Addendum{Layer: layer, MediaType: types.OCILayer}); err != nil {
			return nil, nil, err
		}
	}
	image, err = mutate.ConfigFile(image, config)
	return image, config.Platform(), err
}
