package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/google/licensecheck"
)

// allowed are the licences whose conditions the notices meet: they ask for their text, for the authors' notices, and at
// most for directions to the source code.
var allowed = []string{"Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "ISC", "MIT", "MPL-2.0"}

// minCoverage is the percentage of a licence file that must be recognised, as on pkg.go.dev. The rest is usually a list
// of authors or of files.
const minCoverage = 75

// classify returns the licences in a file. It fails unless all of them are allowed.
func classify(file string) ([]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	coverage := licensecheck.Scan(text)
	if coverage.Percent < minCoverage {
		return nil, fmt.Errorf("unknown licence: only %.0f%% of %s is recognised", coverage.Percent, file)
	}
	var licences []string
	for _, match := range coverage.Match {
		if !slices.Contains(allowed, match.ID) {
			return nil, fmt.Errorf("%s has the licence %s, which deploy/notices/classify.go does not allow", file, match.ID)
		}
		licences = append(licences, match.ID)
	}
	return licences, nil
}
