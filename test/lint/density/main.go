// Command density reports packed code on the lines of Go that a diff adds: long lines, side effects in the head of an
// if or a switch, assignments of three or more expressions, and && mixed with || without parentheses.
//
//	git diff --unified=0 COMMIT -- '*.go' | go run ./test/lint/density
package main

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

func main() {
	log.SetFlags(0)
	parentheses := flag.Bool("parentheses", true, "require parentheses where && and || are mixed")
	flag.Parse()
	diff, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	status := 0
	added := addedLines(string(diff))
	for _, name := range slices.Sorted(maps.Keys(added)) {
		source, err := os.ReadFile(name)
		if err != nil {
			log.Fatal(err)
		}
		faults, err := check(name, string(source), *parentheses)
		if err != nil {
			log.Fatal(err)
		}
		for _, line := range added[name] {
			if fault, ok := faults[line]; ok {
				fmt.Printf("%s:%d: %s\n", name, line, fault)
				status = 1
			}
		}
	}
	os.Exit(status)
}

var hunk = regexp.MustCompile(`^@@ \S+ \+(\d+)(?:,(\d+))? @@`)

// addedLines returns the numbers of the new lines of each file in a diff without context.
func addedLines(diff string) map[string][]int {
	added := map[string][]int{}
	var file string
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ b/"); ok {
			file = strings.TrimSpace(name)
		}
		match := hunk.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		// The pattern admits only digits.
		first, _ := strconv.Atoi(match[1])
		count, _ := strconv.Atoi(cmp.Or(match[2], "1"))
		for i := range count {
			added[file] = append(added[file], first+i)
		}
	}
	return added
}
