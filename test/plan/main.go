// Command plan prints the packages that `make test` runs with the race detector, or those that it
// runs without. It derives both lists from the code, so that no test is left out of both. A third list
// has the packages that start the program's servers, as processes or within the test.
//
//	go run ./test/plan race|plain|program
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
	race, plain := tree.plan()
	dirs, known := map[string][]string{"race": race, "plain": plain, "program": tree.withProgram()}[strings.Join(os.Args[1:], " ")]
	if !known {
		log.Fatal("usage: plan race|plain|program")
	}
	for _, dir := range dirs {
		fmt.Println("./" + dir)
	}
}
