package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/command"
)

// visitor holds the credentials, connections and cached surveys of one login. Visitors share none
// of these, so the servers check each user's rights as for any other client. In a cluster without
// authentication all requests use one anonymous visitor.
type visitor struct {
	id       string // tells this login from others; unlike the cookie, it grants nothing
	metas    func() []string
	proof    command.Proof
	open     opener
	looks    looks
	sessions sessions
	closed   atomic.Bool
	log      auditLog
	access   Access
	user     atomic.Pointer[string] // see userName

	mu     sync.Mutex
	client *client.Client // made when first needed

	seen time.Time // of the last request; guarded by logins.mu
}

// opener connects to the cluster with the given credentials. It returns client.ErrDenied if the
// servers reject them.
type opener func(context.Context, command.Proof) (*client.Client, error)

func (l *logins) newVisitor(proof command.Proof) *visitor {
	return &visitor{metas: l.metas, open: l.open, proof: proof, looks: looks{turn: make(chan struct{}, 1)},
		sessions: make(sessions, idleSessions), seen: time.Now(), id: rand.Text(), log: l.log, access: l.access}
}

// named reports whether the visitor has credentials.
func (v *visitor) named() bool { return v.proof != command.Proof{} }

// connect returns the visitor's client, opening it on first use. v.mu is held meanwhile, so
// concurrent requests wait for one connection instead of each logging in. A failure is not
// remembered, and the next request tries again.
func (v *visitor) connect(ctx context.Context) (*client.Client, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.closed.Load() {
		return nil, client.ErrClosed
	}
	if v.client == nil {
		limit := timeout
		if v.named() {
			limit = loginTimeout
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		made, err := v.open(ctx, v.proof)
		if err != nil {
			return nil, err
		}
		v.client = made
	}
	return v.client, nil
}

// ask returns an Admin that queries the servers over the visitor's connection.
func (v *visitor) ask(ctx context.Context) (*admin.Admin, error) {
	conn, err := v.connect(ctx)
	return admin.New(conn).With(admin.Options{Metas: v.metas(), Timeout: timeout}), err
}

func (v *visitor) close() error {
	v.closed.Store(true)
	v.sessions.close()
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.client == nil {
		return nil
	}
	return v.client.Close()
}

const (
	cookie = "__Host-arion" // browsers take it over TLS only, and give it to this host alone
	// visitorLife is the idle time after which a login expires.
	visitorLife = time.Hour
	// loginTimeout leaves time for the check of a password, before which others may wait for theirs.
	loginTimeout = 15 * time.Second
	// maxVisitors bounds the logins, and with them the connections, that a console keeps. Beyond it
	// the least recently used login is evicted.
	maxVisitors = 64
)

var errNoLogin = errors.New("log in first")

// logins has the visitors who are logged in. The console checks no password itself: a login is a
// connection that the servers have accepted.
//
// Logins exist only in this process's memory, along with their passwords or tokens, which are
// needed to reconnect. A cookie is thus valid on one server and until it restarts.
type logins struct {
	metas     func() []string
	authority string // empty: everybody is let in
	open      opener
	log       auditLog
	access    Access

	mu       sync.Mutex
	visitors map[string]*visitor // by cookie, or by headerKey
	closed   bool

	closing sync.WaitGroup // of visitors that were removed; not under mu, as it waits for the network
}

// who returns the visitor for a request. Browsers identify themselves with the session cookie, and
// programs with an Authorization header, which logs them in implicitly. If a cookie is present, the
// header is ignored.
func (l *logins) who(r *http.Request) (*visitor, error) {
	if l.authority == "" {
		if v := l.find(""); v != nil {
			return v, nil
		}
		return l.enter("", l.newVisitor(command.Proof{})), nil
	}
	if c, err := r.Cookie(cookieFor(r)); err == nil {
		if v := l.find(c.Value); v != nil && l.stillValid(r.Context(), c.Value, v) {
			return v, nil
		}
		return nil, errNoLogin
	}
	header := r.Header.Get("Authorization")
	proof := command.Proof{Cert: l.authority}
	if user, password, ok := r.BasicAuth(); ok && user != "" { // without one, the server's own address would be the proof
		proof.User, proof.Password = user, password
	} else if _, err := fmt.Sscanf(header, "Bearer %s", &proof.Token); err != nil {
		return nil, errNoLogin
	}
	key := headerKey(header, r.RemoteAddr)
	if v := l.find(key); v != nil && l.stillValid(r.Context(), key, v) {
		return v, nil
	}
	return l.admit(r, key, proof)
}

// headerKey returns the cache key for a login by Authorization header. A cache hit bypasses the
// servers' login delays and audit log, so it must not become a way to test passwords. The key
// therefore includes the client's IP address, and its semicolon keeps it from being presented as a
// cookie value.
func headerKey(header, remote string) string {
	host, _, _ := net.SplitHostPort(remote) // empty on a Unix socket
	return fmt.Sprintf("%s;%x", host, sha256.Sum256([]byte(header)))
}

// find returns the visitor stored under key and resets its idle time. It returns nil if there is
// none or the login has expired.
func (l *logins) find(key string) *visitor {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.visitors[key]
	if v == nil || time.Since(v.seen) > visitorLife && v.named() {
		l.leaveLocked(key) // a program comes back under the same key
		return nil
	}
	v.seen = time.Now()
	return v
}

// stillValid asks a meta server whether the visitor's password or token is still accepted, and ends the login if it is
// not. Only an explicit rejection counts: users stay logged in while the meta servers are unreachable.
func (l *logins) stillValid(ctx context.Context, key string, v *visitor) bool {
	var who ops.Identity
	cluster, err := v.ask(ctx)
	if err == nil {
		who, err = admin.Call(ctx, cluster, metacmd.WhoAmI)
	}
	if who.Outdated || errors.Is(err, client.ErrDenied) { // a new connection is denied
		l.leave(key)
		return false
	}
	return true
}

// cookieFor returns the name of the cookie for a request's server. Browsers send a host's cookies to all its ports, so
// servers on one host would otherwise overwrite each other's cookie.
func cookieFor(r *http.Request) string {
	if _, port, err := net.SplitHostPort(r.Host); err == nil {
		return cookie + "-" + port
	}
	return cookie
}

// admit verifies the credentials by connecting with them and stores a new visitor under key.
func (l *logins) admit(r *http.Request, key string, proof command.Proof) (*visitor, error) {
	v := l.newVisitor(proof)
	if _, err := v.connect(r.Context()); err != nil {
		if isRefusal(err) {
			l.log.write(r, nil, auth.Event{Call: "console login", Err: err})
		}
		return nil, err
	}
	return l.enter(key, v), nil
}

// enter stores v under key and returns it. If a concurrent request has stored a visitor first, it
// closes v and returns that one. After close it returns v without storing it, and closes it.
func (l *logins) enter(key string, v *visitor) *visitor {
	l.mu.Lock()
	defer l.mu.Unlock()
	if first := l.visitors[key]; first != nil || l.closed {
		l.closing.Go(func() { _ = v.close() }) // nothing is lost with connections
		return cmp.Or(first, v)
	}
	l.makeRoomLocked()
	l.visitors[key] = v
	return v
}

// makeRoomLocked evicts expired visitors and, if the table is still full, the least recently used
// one.
func (l *logins) makeRoomLocked() {
	var oldest string
	for key, v := range l.visitors {
		if time.Since(v.seen) > visitorLife {
			l.leaveLocked(key)
		} else if o := l.visitors[oldest]; o == nil || v.seen.Before(o.seen) {
			oldest = key
		}
	}
	if len(l.visitors) >= maxVisitors {
		l.leaveLocked(oldest)
	}
}

func (l *logins) leaveLocked(key string) {
	if v := l.visitors[key]; v != nil {
		delete(l.visitors, key)
		l.closing.Go(func() { _ = v.close() })
	}
}

// login verifies a user and password, or a token, and sets a cookie. The cookie is a random key
// into l.visitors and says nothing about the credentials. Scripts cannot read it, and browsers do
// not send it with requests from other sites.
func (l *logins) login(w http.ResponseWriter, r *http.Request) {
	proof := command.Proof{Cert: l.authority}
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxLogin)).Decode(&struct {
		User     *string `json:"user"`
		Password *string `json:"password"`
		Token    *string `json:"token"`
	}{&proof.User, &proof.Password, &proof.Token}); err != nil || proof.User == "" && proof.Token == "" {
		refuse(w, http.StatusBadRequest, errors.New("a user and a password, or a token, are required"))
		return
	}
	if l.authority == "" {
		refuse(w, http.StatusBadRequest, errors.New("this cluster has no logins"))
		return
	}
	key := rand.Text()
	if _, err := l.admit(r, key, proof); err != nil {
		refuseLogin(w, err)
		return
	}
	http.SetCookie(w, &http.Cookie{
		Name: cookieFor(r), Value: key, Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
	answer(w, http.StatusOK, struct{}{})
}

// maxLogin is the size of a login. An OIDC token with many groups has well over 4 KB.
const maxLogin = 32 << 10

func (l *logins) logout(w http.ResponseWriter, r *http.Request) {
	if c, err := r.Cookie(cookieFor(r)); err == nil {
		l.leave(c.Value)
	}
	http.SetCookie(w, &http.Cookie{Name: cookieFor(r), Path: "/", Secure: true, HttpOnly: true, MaxAge: -1})
	answer(w, http.StatusOK, struct{}{})
}

func (l *logins) leave(key string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leaveLocked(key)
}

func (l *logins) close() {
	l.mu.Lock()
	l.closed = true
	for key := range l.visitors {
		l.leaveLocked(key)
	}
	l.mu.Unlock()
	l.closing.Wait()
}

// refuseLogin answers 401 if the credentials are missing or were rejected, and 502 if the servers
// could not be asked. It does not reveal whether the user exists.
func refuseLogin(w http.ResponseWriter, err error) {
	switch {
	case errors.Is(err, errNoLogin):
		refuse(w, http.StatusUnauthorized, err)
	case errors.Is(err, client.ErrDenied):
		refuse(w, http.StatusUnauthorized, errors.New("wrong user, password or token"))
	default:
		refuse(w, http.StatusBadGateway, err)
	}
}
