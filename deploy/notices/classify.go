package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/google/licensecheck"
)

// allowed lists the licences that the notices file satisfies. They require only the licence text, the
// authors' notices, and at most a pointer to the source code.
var allowed = []string{"Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "ISC", "MIT", "MPL-2.0"}

// minCoverage is the minimum percentage of a licence file that must match known licences, the same threshold
// as on pkg.go.dev. The rest of a file is usually a list of authors or files.
const minCoverage = 75

// classify returns the SPDX identifiers of the licences in a file. It returns an error if the file is not
// recognised or contains a licence that is not allowed.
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
