package main

import (
	"encoding/json"
	"path"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

const fullNameKey = "io.containerd.image.name"

// annotations returns the names under which an index lists an image.
func annotations(shortName string) (map[string]string, error) {
	tag, err := name.NewTag(shortName)
	if err != nil {
		return nil, err
	}
	fullName := tag.Name()
	if tag.RegistryStr() == name.DefaultRegistry {
		fullName = strings.TrimPrefix(fullName, "index.") // containerd uses docker.io, not index.docker.io
	}
	return map[string]string{"org.opencontainers.image.ref.name": shortName, fullNameKey: fullName}, nil
}

// addNamed adds an image to an OCI layout so that both of Docker's image stores can find it by name. The
// containerd store looks up the full name in the index, while the classic store reads only manifest.json.
func addNamed(index layout.Path, image v1.Image, shortName string) error {
	names, err := annotations(shortName)
	if err != nil {
		return err
	}
	if err := index.AppendImage(image, layout.WithAnnotations(names)); err != nil {
		return err
	}
	manifest, err := image.Manifest()
	if err != nil {
		return err
	}
	classic := tarball.Descriptor{Config: blobPath(manifest.Config), RepoTags: []string{names[fullNameKey]}}
	for _, layer := range manifest.Layers {
		classic.Layers = append(classic.Layers, blobPath(layer))
	}
	text, err := json.Marshal(tarball.Manifest{classic})
	if err != nil {
		return err
	}
	return index.WriteFile("manifest.json", text, 0o644)
}

func blobPath(blob v1.Descriptor) string {
	return path.Join("blobs", blob.Digest.Algorithm, blob.Digest.Hex)
}
