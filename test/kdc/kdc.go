// Package kdc runs MIT's Kerberos KDC for a test, on loopback and with a configuration of its own that names no
// other host and makes no DNS look-up. It also plays the client's part of the SASL mechanism GSSAPI.
package kdc

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

// Service is the principal, without realm, that clients ask a ticket for.
const Service = "pegasus/arion.test"

// waitTimeout bounds the wait for the KDC to answer.
const waitTimeout = time.Minute

// KDC is a running key distribution centre.
type KDC struct {
	t     testing.TB
	realm string
	dir   string
}

// Start runs a KDC that knows Service and the given principals, until the test ends. It skips the test if
// Debian's krb5-kdc and krb5-admin-server are not installed.
func Start(t testing.TB, realm string, principals ...string) *KDC {
	t.Helper()
	k := &KDC{t: t, realm: realm, dir: t.TempDir()}
	address := ports.Address(t)
	conf := strings.NewReplacer("REALM", realm, "ADDRESS", address, "DIR", k.dir).Replace(settings)
	conf += unpackedModules()
	require.NoError(t, os.WriteFile(k.conf(), []byte(conf), 0o600))
	k.run("kdb5_util", "-r", realm, "-P", "of this test only", "create", "-s")
	for _, name := range append(principals, Service) {
		k.run("kadmin.local", "-r", realm, "addprinc", "-randkey", name)
		k.Rekey(name)
	}
	launch.Start(t, k.command("krb5kdc", "-n", "-r", realm))
	return k
}

const settings = `[libdefaults]
 default_realm = REALM
 dns_lookup_kdc = false
 dns_lookup_realm = false
 dns_canonicalize_hostname = false
 rdns = false
 udp_preference_limit = 1
[kdcdefaults]
 kdc_listen = ADDRESS
 kdc_tcp_listen = ADDRESS
[realms]
 REALM = {
  kdc = ADDRESS
  database_name = DIR/principals
  key_stash_file = DIR/stash
 }
[logging]
 default = FILE:DIR/log
`

// unpackedModules returns the setting by which a KDC from scripts/setup/unpack-servers.sh finds its database module.
func unpackedModules() string {
	launcher, err := exec.LookPath("krb5kdc")
	if err != nil {
		return ""
	}
	dirs, err := filepath.Glob(filepath.Join(launcher, "../../root/usr/lib/*/krb5/plugins/kdb"))
	if err != nil || len(dirs) == 0 {
		return ""
	}
	return "[dbmodules]\n db_module_dir = " + dirs[0] + "\n"
}

func (k *KDC) conf() string { return filepath.Join(k.dir, "krb5.conf") }

func (k *KDC) command(name string, args ...string) *exec.Cmd {
	path, err := exec.LookPath(name)
	if err != nil {
		if path, err = exec.LookPath("/usr/sbin/" + name); err != nil {
			skip.Missing(k.t, name+", from the packages krb5-kdc and krb5-admin-server")
		}
	}
	cmd := exec.Command(path, args...)
	cmd.Env = []string{"KRB5_CONFIG=" + k.conf(), "KRB5_KDC_PROFILE=" + k.conf()}
	return cmd
}

func (k *KDC) run(name string, args ...string) {
	k.t.Helper()
	out, err := k.command(name, args...).CombinedOutput()
	require.NoError(k.t, err, "%s", out)
}

// Keytab returns the file with the keys of a principal.
func (k *KDC) Keytab(principal string) string {
	return filepath.Join(k.dir, strings.ReplaceAll(principal, "/", "_")+".keytab")
}

// Rekey gives a principal a new key, and adds it to its keytab.
func (k *KDC) Rekey(principal string) {
	k.run("kadmin.local", "-r", k.realm, "ktadd", "-k", k.Keytab(principal), principal)
}

// Ticket logs a principal in and fetches its ticket for Service.
func (k *KDC) Ticket(principal string) *Ticket {
	k.t.Helper()
	conf, err := config.Load(k.conf())
	require.NoError(k.t, err)
	keys, err := keytab.Load(k.Keytab(principal))
	require.NoError(k.t, err)
	c := client.NewWithKeytab(principal, k.realm, keys, conf, client.DisablePAFXFAST(true))
	defer c.Destroy()
	for end := time.Now().Add(waitTimeout); ; time.Sleep(10 * time.Millisecond) {
		if err = c.Login(); err == nil {
			break
		}
		require.True(k.t, time.Now().Before(end), "the KDC does not let %s in: %v", principal, err)
	}
	ticket, key, err := c.GetServiceTicket(Service)
	require.NoError(k.t, err)
	return &Ticket{t: k.t, client: c.Credentials.CName(), realm: k.realm, ticket: ticket, key: key}
}
