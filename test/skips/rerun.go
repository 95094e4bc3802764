package main

import (
	"regexp"
	"slices"
	"strings"
)

// rerunKind marks the reasons in allowed.txt that may not apply to root, or with the temporary directory on a disk.
const rerunKind = "rerun"

// rerunArguments returns the arguments of go test that select the tests that an unprivileged run has left for root, or
// nil if there are none. A skip that the list does not mention is included, so that it either runs or fails the check.
func rerunArguments(skips []skip, list string) ([]string, error) {
	rules, err := parseRules(list)
	if err != nil {
		return nil, err
	}
	var dirs, patterns []string
	for _, s := range skips {
		if isListed(rules, s, "ci") && !isListed(rules, s, rerunKind) {
			continue
		}
		dirs = append(dirs, "./"+s.dir)
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(s.test), "/", "$/^")+"$")
	}
	if len(dirs) == 0 {
		return nil, nil
	}
	slices.Sort(dirs)
	return append([]string{"-run=" + strings.Join(patterns, "|")}, slices.Compact(dirs)...), nil
}
