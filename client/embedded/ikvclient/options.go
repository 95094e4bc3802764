//go:build unix

package ikvclient

import (
	"errors"
	"os"
	"slices"
	"strings"
)

// ClientOptions are made by a ClientOptionsBuilder.
type ClientOptions struct {
	store, account, passkey, mount string
	metas                          []string
	cert                           string
}

// ClientOptionsBuilder gathers options. Build tells what was wrong with them.
type ClientOptionsBuilder struct {
	o   ClientOptions
	err error
}

// NewClientOptionsBuilder returns one with the cluster that ARION_META and ARION_CERT name.
func NewClientOptionsBuilder() *ClientOptionsBuilder {
	metas := strings.Fields(strings.ReplaceAll(os.Getenv("ARION_META"), ",", " "))
	return &ClientOptionsBuilder{o: ClientOptions{metas: metas, cert: os.Getenv("ARION_CERT")}}
}

func (b *ClientOptionsBuilder) set(place *string, name, value string) *ClientOptionsBuilder {
	if strings.TrimSpace(value) == "" && b.err == nil {
		b.err = errors.New(name + " is empty")
	}
	*place = value
	return b
}

// WithMetaServers names the meta servers of the cluster, host:port.
func (b *ClientOptionsBuilder) WithMetaServers(metas ...string) *ClientOptionsBuilder {
	b.o.metas = metas
	return b
}

// WithCertificate names a directory that `arion cert client` made.
func (b *ClientOptionsBuilder) WithCertificate(dir string) *ClientOptionsBuilder {
	return b.set(&b.o.cert, "certificate", dir)
}

// WithMountDirectory names the directory of a reader's copies.
func (b *ClientOptionsBuilder) WithMountDirectory(dir string) *ClientOptionsBuilder {
	return b.set(&b.o.mount, "mount directory", dir)
}

// WithStoreName names the table.
func (b *ClientOptionsBuilder) WithStoreName(name string) *ClientOptionsBuilder {
	return b.set(&b.o.store, "store name", name)
}

// WithAccountId is required, and of no effect.
func (b *ClientOptionsBuilder) WithAccountId(id string) *ClientOptionsBuilder {
	return b.set(&b.o.account, "account id", id)
}

// WithAccountPasskey is required, and of no effect.
func (b *ClientOptionsBuilder) WithAccountPasskey(passkey string) *ClientOptionsBuilder {
	return b.set(&b.o.passkey, "account passkey", passkey)
}

// WithKafkaPropertyOverride is of no effect: there is no Kafka.
func (b *ClientOptionsBuilder) WithKafkaPropertyOverride(string, string) *ClientOptionsBuilder {
	return b
}

// WithConsoleLogging is of no effect: errors are returned.
func (b *ClientOptionsBuilder) WithConsoleLogging(level string) *ClientOptionsBuilder {
	return b.level(level)
}

// WithFileLogging is of no effect: errors are returned.
func (b *ClientOptionsBuilder) WithFileLogging(_, level string) *ClientOptionsBuilder {
	return b.level(level)
}

func (b *ClientOptionsBuilder) level(level string) *ClientOptionsBuilder {
	if b.err == nil && !slices.Contains([]string{"error", "warn", "info", "debug", "trace"}, strings.ToLower(level)) {
		b.err = errors.New("log level " + level + " is none of error, warn, info, debug and trace")
	}
	return b
}

// Build returns the options.
func (b *ClientOptionsBuilder) Build() (ClientOptions, error) { return b.o, b.err }

func (o *ClientOptions) check() error {
	switch {
	case o == nil:
		return errors.New("the options are missing")
	case o.store == "":
		return errors.New("the store name is missing")
	case o.account == "" || o.passkey == "":
		return errors.New("account id or passkey is missing")
	case len(o.metas) == 0:
		return errors.New("no cluster is named: use WithMetaServers, or set ARION_META to host:port,…")
	}
	return nil
}
