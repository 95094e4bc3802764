// Command skips names the tests that have skipped in a run. With -check, it fails unless allowed.txt lists them all,
// and if no test has run. With -rerun, it prints the arguments of go test, one per line, that repeat the tests that
// lacked root or a disk.
//
//	go run ./test/skips [-check ci|release | -rerun] FILE
//
// FILE has the output of go test -json.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
)

func main() {
	log.SetFlags(0)
	kind := flag.String("check", "", "the kind of run whose list applies: ci or release")
	rerun := flag.Bool("rerun", false, "select the tests that lacked root or a disk")
	flag.Parse()
	events, err := os.ReadFile(flag.Arg(0))
	if err != nil {
		log.Fatal("error: ", err)
	}
	skips, ran, err := parseEvents(events)
	if err != nil {
		log.Fatalf("error: %s: %v", flag.Arg(0), err)
	}
	if !*rerun {
		for _, s := range skips {
			fmt.Println("skipped:", s)
		}
		if *kind == "" {
			return
		}
	}
	if ran == 0 {
		log.Fatal("error: no test has run")
	}
	if *rerun {
		arguments, err := rerunArguments(skips, allowedText)
		if err != nil {
			log.Fatal("error: ", err)
		}
		fmt.Print(strings.Join(arguments, "\n"))
		return
	}
	if err := check(skips, allowedText, *kind); err != nil {
		log.Fatal("error: ", err)
	}
}

// check returns an error that names the skips which a list does not allow in a kind of run.
func check(skips []skip, list, kind string) error {
	rules, err := parseRules(list)
	if err != nil {
		return err
	}
	if err := checkKinds(kind); err != nil {
		return err
	}
	var unlisted []string
	for _, s := range skips {
		if !isListed(rules, s, kind) {
			unlisted = append(unlisted, s.String())
		}
	}
	if len(unlisted) == 0 {
		return nil
	}
	return fmt.Errorf("provide what these tests need, or list them for %s in test/skips/allowed.txt:\n  %s",
		kind, strings.Join(unlisted, "\n  "))
}
