// Command plan says what `make test` and `make test-deep` run. It derives the lists from the code, so that no test
// is left out of both.
//
//	go run ./test/plan first        the packages of make test
//	go run ./test/plan race         the packages that make test-deep tests with the race detector
//	go run ./test/plan drivers      the packages that make test-deep tests without the detector
//	go run ./test/plan spared       the packages of make test-spared
//	go run ./test/plan LIST-filter  the flag of go test that selects the tests of one of those lists
//	go run ./test/plan program      the packages that start the program's servers, as processes or within the test
package main

import (
	"fmt"
	"log"
	"os"
	"strings"
)

func main() {
	log.SetFlags(0)
	tree, err := readTree(".")
	if err != nil {
		log.Fatal(err)
	}
	tiers := map[string]func() run{
		"first": tree.firstTier, "race": tree.raceTier, "drivers": tree.driverTier, "spared": tree.sparedTier,
	}
	request := strings.Join(os.Args[1:], " ")
	name, wantsFilter := strings.CutSuffix(request, "-filter")
	switch {
	case request == "program":
		printPackages(tree.withProgram())
	case tiers[name] == nil:
		log.Fatal("usage: plan first|race|drivers|spared[-filter], or plan program")
	case wantsFilter:
		fmt.Println(tiers[name]().filter())
	default:
		printPackages(tiers[name]().dirs)
	}
}

func printPackages(dirs []string) {
	for _, dir := range dirs {
		fmt.Println("./" + dir)
	}
}
