package changes

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/spf13/pflag"

	"github.com/arionkv/arion/shell/cli"
)

// natsFiles lists the NATS connection flags whose values are file names.
var natsFiles = []string{"nats_creds", "nats_nkey", "nats_ca", "nats_cert", "nats_key"}

func natsFlags(f *pflag.FlagSet) {
	f.Bool("omit_large", false, "NATS only: if a change is too large, send it without its value instead of stopping")
	f.String("nats_creds", "", "credentials file of a NATS user")
	f.String("nats_nkey", "", "file that contains the NKey seed of a NATS user")
	f.String("nats_ca", "", "CA certificates for verifying the NATS server; enables TLS")
	f.String("nats_cert", "", "client certificate for NATS")
	f.String("nats_key", "", "private key of --nats_cert")
}

func isNATS(to string) bool {
	return strings.HasPrefix(to, "nats://") || strings.HasPrefix(to, "tls://")
}

// refuseNATSFlags returns an error if a NATS flag is set. It is called when the destination is not NATS.
func refuseNATSFlags(c *cli.Run) error {
	for _, name := range append([]string{"omit_large"}, natsFiles...) {
		if c.Flags.Changed(name) {
			return cli.Usagef("--" + name + " needs --to nats://HOST:PORT/SUBJECT")
		}
	}
	return nil
}

// connectNATS calls openNATS with the options given by the command's flags. See messageID for replay.
func connectNATS(c *cli.Run, to, replay string) (sink, error) {
	if err := c.RefuseEmpty(natsFiles...); err != nil {
		return nil, err
	}
	var options []nats.Option
	switch creds, seed := c.FlagText("nats_creds"), c.FlagText("nats_nkey"); {
	case creds != "" && seed != "":
		return nil, cli.Usagef("--nats_creds and --nats_nkey cannot be combined")
	case creds != "":
		options = append(options, nats.UserCredentials(creds))
	case seed != "":
		nkey, err := nats.NkeyOptionFromSeed(seed)
		if err != nil {
			return nil, fmt.Errorf("--nats_nkey: %w", err)
		}
		options = append(options, nkey)
	}
	if ca := c.FlagText("nats_ca"); ca != "" {
		options = append(options, nats.RootCAs(ca))
	}
	switch cert, key := c.FlagText("nats_cert"), c.FlagText("nats_key"); {
	case (cert == "") != (key == ""):
		return nil, cli.Usagef("--nats_cert and --nats_key must be used together")
	case cert != "":
		options = append(options, nats.ClientCert(cert, key))
	}
	out, err := openNATS(to, options...)
	if err != nil {
		return nil, err
	}
	out.replay, out.omitLarge = replay, c.FlagOn("omit_large")
	out.endless, out.say = c.FlagInt("count") == 0, c.Say
	return out, nil
}

// openNATS connects to the NATS server at the given URL. The URL's path is the subject to publish to. Errors
// omit the URL's user name, which may be a secret token.
func openNATS(to string, options ...nats.Option) (*natsSink, error) {
	u, err := url.Parse(to)
	subject := ""
	if err == nil {
		subject, u.Path = strings.Trim(u.Path, "/"), ""
	}
	if subject == "" {
		return nil, cli.Usagef("--to has no subject; use nats://HOST:PORT/SUBJECT")
	}
	// Frequent pings detect a dead connection before a message has used up its attempts.
	options = append(options, nats.Name("arion changes"), nats.Timeout(natsTimeout), nats.PingInterval(natsTimeout),
		nats.MaxReconnects(-1))
	conn, err := nats.Connect(u.String(), options...)
	if err != nil {
		return nil, fmt.Errorf("%s://%s: %w", u.Scheme, u.Host, err)
	}
	js, err := jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(2*natsWindow), jetstream.WithPublishAsyncTimeout(natsTimeout))
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &natsSink{conn: conn, js: js, subject: subject}, nil
}
