//go:build unix

package ikvclient

import (
	"cmp"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/arionkv/arion/client/documents"
)

// ClientOptions are made by a ClientOptionsBuilder.
type ClientOptions struct {
	store, account, passkey, mount string
	metas                          []string
	cert                           string
	log                            *documents.Log // nil logs nothing
}

// ClientOptionsBuilder gathers options. Build tells what was wrong with them.
type ClientOptionsBuilder struct {
	o   ClientOptions
	err error
}

// oneboxMeta is where a onebox listens by default.
const oneboxMeta = "127.0.0.1:34601"

// NewClientOptionsBuilder returns one with the cluster that ARION_META and ARION_CERT name. If ARION_META is not set,
// that is a onebox on this machine.
func NewClientOptionsBuilder() *ClientOptionsBuilder {
	list, set := os.LookupEnv("ARION_META")
	if !set {
		list = oneboxMeta
	}
	metas := strings.Fields(strings.ReplaceAll(list, ",", " "))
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

// WithCertificate names a directory that `arion cert client` made, or the cluster's ca.crt, with which the
// account and passkey log in.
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

// WithAccountId is required. It names the user; see WithCertificate.
func (b *ClientOptionsBuilder) WithAccountId(id string) *ClientOptionsBuilder {
	return b.set(&b.o.account, "account id", id)
}

// WithAccountPasskey is required. It is the password of that user.
func (b *ClientOptionsBuilder) WithAccountPasskey(passkey string) *ClientOptionsBuilder {
	return b.set(&b.o.passkey, "account passkey", passkey)
}

// WithKafkaPropertyOverride is of no effect: there is no Kafka.
func (b *ClientOptionsBuilder) WithKafkaPropertyOverride(string, string) *ClientOptionsBuilder {
	return b
}

// WithConsoleLogging logs to the standard error, up to a level: error, warn, info, debug or trace.
func (b *ClientOptionsBuilder) WithConsoleLogging(level string) *ClientOptionsBuilder {
	return b.logTo(os.Stderr, level)
}

// WithFileLogging appends the log to a file instead, if that can be opened.
func (b *ClientOptionsBuilder) WithFileLogging(file, level string) *ClientOptionsBuilder {
	return b.logTo(logFile(file), level)
}

func (b *ClientOptionsBuilder) logTo(to io.Writer, level string) *ClientOptionsBuilder {
	log, err := documents.NewLog(level, to)
	b.o.log, b.err = &log, cmp.Or(b.err, err)
	return b
}

// logFile is opened for each line, because options are shared and never closed.
type logFile string

func (name logFile) Write(line []byte) (int, error) {
	f, err := os.OpenFile(string(name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return os.Stderr.Write(line)
	}
	n, err := f.Write(line)
	return n, errors.Join(err, f.Close())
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
		return errors.New("no cluster is specified: use WithMetaServers, or set ARION_META to host:port,…")
	}
	return nil
}
