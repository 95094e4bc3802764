package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/arionkv/arion/test/tier"
)

const module = "github.com/arionkv/arion/"

// skip is a test that has skipped.
type skip struct {
	dir, test string
	// messages are the first lines of what it has logged. The reason is the last, unless a clean-up has logged too.
	messages []string
}

func (s skip) String() string {
	reason := "no reason is given"
	if len(s.messages) > 0 {
		reason = s.messages[len(s.messages)-1]
	}
	return fmt.Sprintf("%s %s: %s", s.dir, s.test, reason)
}

var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.*)`)

// isOtherTier reports whether a message comes from a mark. Command test/plan ensures that such a test runs elsewhere.
func isOtherTier(message string) bool { return strings.HasPrefix(message, tier.SkipReason) }

// parseEvents finds the skips in the output of go test -json, and counts the tests that have run to their end.
func parseEvents(events []byte) (skips []skip, ran int, _ error) {
	messages := map[string][]string{}
	for line := range bytes.Lines(events) {
		var event struct{ Action, Package, Test, Output string }
		if err := json.Unmarshal(line, &event); err != nil {
			return nil, 0, err
		}
		name := event.Package + " " + event.Test
		if logged := logLine.FindStringSubmatch(event.Output); logged != nil {
			messages[name] = append(messages[name], logged[1])
		}
		// Without a test, the event is about a package that has no tests.
		if event.Action == "skip" && event.Test != "" && !slices.ContainsFunc(messages[name], isOtherTier) {
			skips = append(skips, skip{strings.TrimPrefix(event.Package, module), event.Test, messages[name]})
		}
		if (event.Action == "pass" || event.Action == "fail") && event.Test != "" {
			ran++
		}
	}
	return skips, ran, nil
}
