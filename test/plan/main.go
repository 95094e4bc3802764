// Command plan says what `make test` and `make test-deep` run. It derives the lists from the code, so that no test
// is left out of both.
//
//	go run ./test/plan first         the packages of make test
//	go run ./test/plan first-skip    a pattern of the tests that it leaves to make test-deep
//	go run ./test/plan race          the packages that make test-deep tests with the race detector
//	go run ./test/plan race-skip     a pattern of their tests that are spared the detector
//	go run ./test/plan drivers       the packages that make test-deep tests without the detector
//	go run ./test/plan drivers-skip  a pattern of their tests that run elsewhere
//	go run ./test/plan program       the packages that start the program's servers, as processes or within the test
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
	first, skip := tree.firstTier()
	race, raceSkip := tree.raceTier()
	driving, driversSkip := tree.driverTier()
	switch strings.Join(os.Args[1:], " ") {
	case "first":
		printPackages(first)
	case "first-skip":
		fmt.Println(skip)
	case "race":
		printPackages(race)
	case "race-skip":
		fmt.Println(raceSkip)
	case "drivers":
		printPackages(driving)
	case "drivers-skip":
		fmt.Println(driversSkip)
	case "program":
		printPackages(tree.withProgram())
	default:
		log.Fatal("usage: plan first|first-skip|race|race-skip|drivers|drivers-skip|program")
	}
}

func printPackages(dirs []string) {
	for _, dir := range dirs {
		fmt.Println("./" + dir)
	}
}
