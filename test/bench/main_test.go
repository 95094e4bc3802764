package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryCaseAcceptsItsDefaults(t *testing.T) {
	for _, b := range benchmarks {
		// The directory is made once the flags have passed.
		require.ErrorContains(t, run([]string{b.name, "-dir", os.DevNull}), "work directory", b.name)
	}
}

func TestBadArgumentsAreNamed(t *testing.T) {
	for args, want := range map[string]string{
		"other":                       "name one of these cases",
		"split -rounds 0":             "-rounds must be positive",
		"split 3":                     `unexpected argument "3"`,
		"shards -duration soon":       "-duration",
		"compare -loads 4:2":          "-loads",
		"overload -cases herd,counts": `"counts" matches none of`,
		"ranges -rows value":          `"value" matches none of`,
	} {
		require.ErrorContains(t, run(strings.Fields(args)), want)
	}
}
