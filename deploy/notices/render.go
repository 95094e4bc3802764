package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const preface = `Third-party notices for Arion

Arion is licensed under the Apache License 2.0, and includes the following third-party works. Each entry says
where to get its source code. The source code of the components under the Mozilla Public License (MPL) and the
GNU Lesser General Public License (LGPL) is available there under those licences. Arion does not modify it.

`

func (c *component) title() string { return c.name + " " + c.version }

// render returns the notices file: a list of the components, followed by their licence texts. Identical texts
// are printed only once.
func render(components []component) (string, error) {
	var list, texts strings.Builder
	printedFor := map[string]string{}
	for _, c := range components {
		licences := strings.Join(c.licences, ", ")
		fmt.Fprintf(&list, "  %s (%s)\n", c.title(), licences)
		fmt.Fprintf(&texts, "\n%s\n%s\nLicence: %s\nSource: %s\n", strings.Repeat("=", 100), c.title(), licences, c.source)
		if c.note != "" {
			fmt.Fprintf(&texts, "\n%s\n", c.note)
		}
		for _, file := range c.files {
			content, err := os.ReadFile(file)
			if err != nil {
				return "", fmt.Errorf("%s: %w", c.title(), err)
			}
			name, text := filepath.Base(file), strings.Trim(string(content), "\n")
			if earlier, ok := printedFor[text]; ok {
				text = "The text is the same as " + earlier + ", above."
			} else {
				printedFor[text] = name + " of " + c.title()
			}
			fmt.Fprintf(&texts, "\n--- %s\n\n%s\n", name, text)
		}
	}
	return preface + list.String() + texts.String(), nil
}

// addToSBOM appends components to a CycloneDX file.
func addToSBOM(file string, components []component) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var sbom map[string]any
	if err := json.Unmarshal(text, &sbom); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	listed, ok := sbom["components"].([]any)
	if !ok {
		return fmt.Errorf("%s has no list of components", file)
	}
	for _, c := range components {
		purl := strings.ReplaceAll(fmt.Sprintf("pkg:%s/%s@%s", c.kind, c.name, c.version), "+", "%2B")
		listed = append(listed, map[string]string{"type": "library", "name": c.name, "version": c.version, "purl": purl})
	}
	sbom["components"] = listed
	text, err = json.MarshalIndent(sbom, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}
