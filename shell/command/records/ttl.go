package records

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
)

func ttlFlag(f *pflag.FlagSet) { f.String("ttl", "", "time to live, such as 3600, 12h or 7d") }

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

// isTTL reports whether arg is an optional TTL rather than the name of the next step. Every TTL starts with a
// digit, and no step name does.
func isTTL(arg string) bool {
	text := parse.Text(arg)
	return text != "" && cli.IsNumber(text[:1])
}
