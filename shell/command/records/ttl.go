package records

import (
	"cmp"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
)

func ttlFlag(f *pflag.FlagSet) { f.String("ttl", "", "time to live, such as 3600, 12h, 7d or never") }

// ttlOf parses the TTL from argument n or from --ttl. It returns 0 if neither is given.
func ttlOf(c *cli.Run, n int) (time.Duration, error) {
	switch flagged := c.Flags.Changed("ttl"); {
	case flagged && n < len(c.Args):
		return 0, cli.Usagef("give the TTL either as the last argument or with --ttl, not both")
	case flagged:
		return cli.TTL("--ttl", c.FlagText("ttl"))
	}
	return cli.TTL("ttl_in_seconds", c.Optional(n, "0"))
}

func createTTLFlag(f *pflag.FlagSet) {
	f.String("create_ttl", "", "time to live if this write creates the record; an existing record keeps its expiry")
}

// createTTLOf parses --create_ttl. It returns 0 if the flag is not given.
func createTTLOf(c *cli.Run) (time.Duration, error) {
	if !c.Flags.Changed("create_ttl") {
		return 0, nil
	}
	ttl, err := cli.TTL("--create_ttl", c.FlagText("create_ttl"))
	if err == nil && ttl == 0 {
		err = cli.Usagef("--create_ttl is 0; give a time to live, or " + cli.Never)
	}
	return ttl, err
}

// ttlsOf returns the results of ttlOf and createTTLOf, of which at most one is given.
func ttlsOf(c *cli.Run, n int) (ttl, createTTL time.Duration, _ error) {
	ttl, err := ttlOf(c, n)
	createTTL, createErr := createTTLOf(c)
	if createTTL != 0 && (c.Flags.Changed("ttl") || n < len(c.Args)) {
		return 0, 0, cli.Usagef("--create_ttl cannot be combined with another TTL")
	}
	return ttl, createTTL, cmp.Or(err, createErr)
}

// isTTL reports whether arg is an optional TTL rather than the name of the next step. Every TTL but cli.Never
// starts with a digit, and no step name does.
func isTTL(arg string) bool {
	text := parse.Text(arg)
	return text == cli.Never || (text != "" && cli.IsNumber(text[:1]))
}
