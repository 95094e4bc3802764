package backup_test

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"
	"github.com/stretchr/testify/require"
)

func (f *fixture) file(content []byte) string {
	path := filepath.Join(f.TempDir(), "file")
	require.NoError(f, os.WriteFile(path, content, 0o600))
	return path
}

func (f *fixture) natsKey(kind nkeys.PrefixByte) (pair nkeys.KeyPair, public string, seed []byte) {
	pair, err := nkeys.CreatePair(kind)
	require.NoError(f, err)
	public, err = pair.PublicKey()
	require.NoError(f, err)
	seed, err = pair.Seed()
	require.NoError(f, err)
	return pair, public, seed
}

// natsOperator returns the options of a server that knows its users by their credentials files, and
// such a file.
func (f *fixture) natsOperator() (*server.Options, string) {
	operator, operatorID, _ := f.natsKey(nkeys.PrefixByteOperator)
	account, accountID, _ := f.natsKey(nkeys.PrefixByteAccount)
	_, systemID, _ := f.natsKey(nkeys.PrefixByteAccount)
	resolver := &server.MemAccResolver{}
	for _, id := range []string{accountID, systemID} {
		claims := jwt.NewAccountClaims(id)
		if id == accountID {
			claims.Limits.DiskStorage = jwt.NoLimit
		}
		token, err := claims.Encode(operator)
		require.NoError(f, err)
		require.NoError(f, resolver.Store(id, token))
	}
	_, userID, seed := f.natsKey(nkeys.PrefixByteUser)
	token, err := jwt.NewUserClaims(userID).Encode(account)
	require.NoError(f, err)
	creds, err := jwt.FormatUserConfig(token, seed)
	require.NoError(f, err)
	return &server.Options{TrustedOperators: []*jwt.OperatorClaims{jwt.NewOperatorClaims(operatorID)}, AccountResolver: resolver, SystemAccount: systemID}, f.file(creds)
}

// TestSecuredNATS sends a value beyond max_payload to servers with a private authority and users.
func TestSecuredNATS(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.shell(0, "create users -e changes.keep=600")
	require.NoError(t, f.admin.Client().Table("users").Set(f.ctx, []byte("large"), nil, make([]byte, 5000)))
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	ca := f.file(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}))
	_, userID, seed := f.natsKey(nkeys.PrefixByteUser)
	seedFile := f.file(seed)
	nkey, err := nats.NkeyOptionFromSeed(seedFile)
	require.NoError(t, err)
	operated, creds := f.natsOperator()

	for _, tc := range []struct {
		o     *server.Options
		login nats.Option
		flag  string
	}{
		{&server.Options{Nkeys: []*server.NkeyUser{{Nkey: userID}}}, nkey, " --nats_nkey " + seedFile},
		{operated, nats.UserCredentials(creds), " --nats_creds " + creds},
	} {
		o := tc.o
		o.Host, o.Port, o.JetStream, o.StoreDir, o.NoLog, o.NoSigs, o.MaxPayload = "127.0.0.1", -1, true, t.TempDir(), true, true, 4096
		o.TLSConfig, o.TLSTimeout, o.AuthTimeout = &tls.Config{Certificates: web.TLS.Certificates, MinVersion: tls.VersionTLS12}, 30, 30
		broker, err := server.NewServer(o)
		require.NoError(t, err)
		broker.Start()
		t.Cleanup(func() { broker.Shutdown(); broker.WaitForShutdown() })
		require.True(t, broker.ReadyForConnections(30*time.Second))
		conn, err := nats.Connect(broker.ClientURL(), tc.login, nats.RootCAs(ca), nats.Timeout(30*time.Second))
		require.NoError(t, err)
		t.Cleanup(conn.Close)
		js, err := jetstream.New(conn)
		require.NoError(t, err)
		stream, err := js.CreateStream(f.ctx, jetstream.StreamConfig{Name: "users", Subjects: []string{"users"}})
		require.NoError(t, err)

		line := fmt.Sprintf("changes users --copy -n 1 --to nats://%s/users", broker.Addr())
		require.Contains(t, f.shell(1, line+tc.flag), "certificate")
		line += " --nats_ca " + ca
		require.Contains(t, f.shell(1, line), "Authorization")
		require.Contains(t, f.shell(1, line+tc.flag), "max_payload of 4096")
		f.shell(0, line+tc.flag+" --omit_large")
		m, err := stream.GetMsg(f.ctx, 1)
		require.NoError(t, err)
		require.Contains(t, string(m.Data), `"omitted":true`)
	}
}

func TestOnlyAResumedFeedRepeatsItsNATSMessageIDs(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.shell(0, "create users -e changes.keep=600,storage.shards=1")
	f.fill(f.admin.Client().Table("users"), 3, "v")
	broker := serveNATS(t, t.TempDir(), -1)
	t.Cleanup(func() { broker.Shutdown(); broker.WaitForShutdown() })
	conn, err := nats.Connect(broker.ClientURL(), nats.Timeout(30*time.Second))
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	require.NoError(t, err)
	stream, err := js.CreateStream(f.ctx, jetstream.StreamConfig{
		Name: "users", Subjects: []string{"users"}, Duplicates: time.Hour,
	})
	require.NoError(t, err)
	// publish purges the stream, runs a feed until it has read n changes, and returns the number of messages.
	publish := func(start, cursor string, n int) int {
		require.NoError(t, stream.Purge(f.ctx))
		f.shell(0, fmt.Sprintf("changes users %s -n %d --cursor_file %s --to nats://%s/users",
			start, n, cursor, broker.Addr()))
		info, err := stream.Info(f.ctx)
		require.NoError(t, err)
		return int(info.State.Msgs)
	}
	var cursor string
	for _, start := range []string{"--copy", "--copy", "--start oldest", "--start oldest"} {
		cursor = filepath.Join(t.TempDir(), "cursor")
		require.Equal(t, 3, publish(start, cursor, 3), start)
	}

	saved, err := os.ReadFile(cursor)
	require.NoError(t, err)
	f.fill(f.admin.Client().Table("users"), 1, "later")
	require.Equal(t, 1, publish("--start oldest", cursor, 1))
	require.Zero(t, publish("--start oldest", f.file(saved), 1), "as after a crash before the cursor was saved")
}
