package main

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

//go:embed allowed.txt
var allowedText string

// rule allows a test to skip for one reason. allowed.txt describes the fields.
type rule struct {
	kinds             []string
	reason, dir, test string
}

func (r rule) allows(s skip, kind string) bool {
	named := r.test == "*" || strings.HasPrefix(s.test+"/", r.test+"/")
	explained := slices.ContainsFunc(s.messages, func(text string) bool { return strings.HasPrefix(text, r.reason) })
	return slices.Contains(r.kinds, kind) && r.dir == s.dir && named && explained
}

func isListed(rules []rule, s skip, kind string) bool {
	return slices.ContainsFunc(rules, func(r rule) bool { return r.allows(s, kind) })
}

func checkKinds(kinds ...string) error {
	for _, kind := range kinds {
		if kind != "ci" && kind != "release" && kind != rerunKind {
			return fmt.Errorf("the kind of run is %q: want ci or release", kind)
		}
	}
	return nil
}

var headingLine = regexp.MustCompile(`^\[(.+?)\] (.+)`)

func parseRules(text string) ([]rule, error) {
	var rules []rule
	var next rule
	for i, line := range strings.Split(text, "\n") {
		heading := headingLine.FindStringSubmatch(line)
		words := strings.Fields(line)
		switch {
		case len(words) == 0 || strings.HasPrefix(line, "#"):
		case heading != nil:
			next = rule{kinds: strings.Fields(heading[1]), reason: heading[2]}
			if err := checkKinds(next.kinds...); err != nil {
				return nil, fmt.Errorf("allowed.txt:%d: %w", i+1, err)
			}
		case len(words) == 2 && next.reason != "":
			next.dir, next.test = words[0], words[1]
			rules = append(rules, next)
		default:
			return nil, fmt.Errorf("allowed.txt:%d: want [KIND] REASON, and below it DIRECTORY TEST", i+1)
		}
	}
	return rules, nil
}
