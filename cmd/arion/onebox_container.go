//go:build cgo && unix

package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/arionkv/arion/cmd/arion/onebox"
)

// oneboxFallbacks lists where a onebox flag gets its value if the command line omits the flag: from an
// environment variable, or from a default that applies with --container.
//
// The variables exist because CI systems can often pass variables, but not arguments, to a service container.
// The container image itself does not set the variables. If it did, a onebox that is started in the image with a
// custom command would also be exposed to the network.
var oneboxFallbacks = []struct{ flag, variable, inContainer string }{
	{"dir", "", "/data"},
	{"listen", "ARION_ONEBOX_LISTEN", "0.0.0.0"},
	{"advertise", "ARION_ONEBOX_ADVERTISE", ""},
	{"remote-admin", "ARION_ONEBOX_REMOTE_ADMIN", ""},
	{"table", "ARION_ONEBOX_TABLES", ""},
}

// applyOneboxFallbacks uses oneboxFallbacks to set each flag that is missing from the command line. An empty
// environment variable counts as unset.
func applyOneboxFallbacks(flags *pflag.FlagSet, container bool) error {
	for _, fallback := range oneboxFallbacks {
		text := os.Getenv(fallback.variable)
		if text == "" && container {
			text = fallback.inContainer
		}
		flag := flags.Lookup(fallback.flag)
		if flag.Changed || text == "" {
			continue
		}
		var err error
		if list, repeatable := flag.Value.(pflag.SliceValue); repeatable {
			err = list.Replace(splitList(text))
		} else {
			err = flag.Value.Set(text)
		}
		if err != nil { // only boolean flags can reject a value
			return fmt.Errorf("%s must be true or false (got %q)", fallback.variable, text)
		}
	}
	return nil
}

func newOneboxHealth() *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "health [HOST:PORT]",
		Short: "Check that a onebox and its tables are ready",
		Long: "Exits with status 0 if the onebox has printed READY and all its servers are ready, and with 1 " +
			"otherwise.\nThe address can be that of any server in the onebox. The default is " + defaultMeta + ".",
		Example: "  arion onebox health --wait 1m",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			address := defaultMeta
			if len(args) > 0 {
				address = args[0]
			}
			_, port, _ := net.SplitHostPort(address) // empty after an error
			switch {
			case port == "" || strings.Contains(address, "/"):
				return usageError{fmt.Errorf("%q is not HOST:PORT", address)}
			case wait < 0:
				return usageError{errors.New("--wait must not be negative")}
			case cmd.Root().Flags().NFlag() > 0 || cmd.Parent().Flags().NFlag() > 0:
				return usageError{errors.New("flags are not allowed before \"health\"; use arion onebox health HOST:PORT")}
			}
			if err := onebox.AwaitHealthy(untilSignal(), address, wait); err != nil {
				return err
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "ready")
			return err
		},
	}
	cmd.Flags().DurationVar(&wait, "wait", 0, "keep retrying for up to this long")
	return cmd
}
