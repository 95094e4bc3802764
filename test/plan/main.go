// Command plan prints the packages that `make test` runs with the race detector, or those that it
// runs without. It derives both lists from the code, so that no test is left out of both.
//
//	go run ./test/plan race|plain
package main

import (
	"fmt"
	"log"
	"os"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 || os.Args[1] != "race" && os.Args[1] != "plain" {
		log.Fatal("usage: plan race|plain")
	}
	tree, err := readTree(".")
	if err != nil {
		log.Fatal(err)
	}
	race, plain := tree.plan()
	for _, dir := range map[string][]string{"race": race, "plain": plain}[os.Args[1]] {
		fmt.Println("./" + dir)
	}
}
