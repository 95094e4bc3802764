package deploy

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
)

func TestEveryPackageIsInOnePartOfTheFullTests(t *testing.T) {
	cluster.DependOnCheckout()
	lines := func(script string) []string {
		cmd := exec.Command("bash", "-euc", "source scripts/test/packages.sh; "+script)
		cmd.Dir = "../.."
		out, err := cmd.Output()
		require.NoError(t, err)
		return strings.Fields(string(out))
	}
	var grouped []string
	for _, group := range lines(`echo units "${!groups[@]}"`) {
		require.Contains(t, lines("scripts/test-full.sh --list"), group)
		grouped = append(grouped, lines("go list $(expand_group "+group+")")...)
	}
	slices.Sort(grouped)
	require.Equal(t, slices.Sorted(slices.Values(lines("go list work"))), grouped)
}

func TestFullTestsContinueAfterAFailedPart(t *testing.T) {
	c := newCheckout(t)
	c.write(map[string]string{
		"scripts/bootstrap.sh":  recorder + "record bootstrap",
		"scripts/setup/jobs.sh": "#!/bin/sh\necho 2",
		"scripts/site/build.sh": recorder + "record site",
		"scripts/test.sh":       recorder + "record tests",
	})
	require.Regexp(t, `faults +passed.*\n +site +passed`, c.passes("scripts/test-full.sh faults site"))
	require.Equal(t, []string{"bootstrap", "tests", "site"}, c.made())

	c.fails("on_bootstrap=false scripts/test-full.sh faults site", "faults     FAILED")
	require.Equal(t, []string{"bootstrap", "site"}, c.made(), "a part must end at its first failure")

	c.fails("scripts/test-full.sh site sight", "'sight' is not one of the parts: units")
	require.Empty(t, c.made())
}
