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
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops/survey"
	"github.com/arionkv/arion/shell/command"
)

// visitor is who uses the console, and the connections that are made in his name: the servers
// decide what he may, as with any client. Where nobody is asked who he is, all are one.
type visitor struct {
	metas    []string
	proof    command.Proof
	looks    looks
	sessions sessions

	mu     sync.Mutex
	client *client.Client // made when first needed
	closed bool

	// Under the lock of the door: when he last asked, and when he last proved himself.
	seen, proven time.Time
}

func newVisitor(metas []string, proof command.Proof) *visitor {
	return &visitor{metas: metas, proof: proof, sessions: make(sessions, idleSessions), seen: time.Now(), proven: time.Now()}
}

// named says that the servers know who it is.
func (v *visitor) named() bool { return v.proof != command.Proof{} }

// connect gives the client that all pages share.
func (v *visitor) connect(ctx context.Context) (*client.Client, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.closed {
		return nil, client.ErrClosed
	}
	if v.client == nil {
		limit := timeout
		if v.named() {
			limit = loginTimeout
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		made, err := client.Open(ctx, v.metas, v.proof.Options()...)
		if err != nil {
			return nil, err
		}
		v.client = made
	}
	return v.client, nil
}

// ask gives who is asked about the cluster.
func (v *visitor) ask(ctx context.Context) (survey.Cluster, error) {
	conn, err := v.connect(ctx)
	return survey.Cluster{Admin: admin.New(conn), Metas: v.metas, Timeout: timeout}, err
}

func (v *visitor) close() error {
	v.sessions.close()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.closed = true
	if v.client == nil {
		return nil
	}
	return v.client.Close()
}

const (
	cookie = "__Host-arion" // browsers take it over TLS only, and give it to this server alone
	// visitorLife is how long somebody may do nothing, and maxVisitors how many have a login at
	// once: the one who did nothing for longest goes.
	visitorLife = time.Hour
	proofLife   = 30 * time.Second
	// loginTimeout leaves time for the check of a password, before which others may wait for theirs.
	loginTimeout = 15 * time.Second
	maxVisitors  = 64
)

var errStranger = errors.New("log in first")

// door lets visitors in.
type door struct {
	metas     []string
	authority string // empty: everybody is let in

	mu     sync.Mutex
	inside map[string]*visitor // by cookie, or by headerKey
	closed bool

	leaving sync.WaitGroup
}

// who is the visitor behind a request: by his cookie, or for programs by an Authorization header.
func (d *door) who(r *http.Request) (*visitor, error) {
	if d.authority == "" {
		if v := d.find(""); v != nil {
			return v, nil
		}
		return d.enter("", newVisitor(d.metas, command.Proof{})), nil
	}
	if c, err := r.Cookie(cookie); err == nil {
		if v := d.find(c.Value); v != nil && d.believes(r.Context(), c.Value, v) {
			return v, nil
		}
		return nil, errStranger
	}
	header := r.Header.Get("Authorization")
	proof := command.Proof{Cert: d.authority}
	if user, password, ok := r.BasicAuth(); ok && user != "" { // without one, the server's own address would be the proof
		proof.User, proof.Password = user, password
	} else if _, err := fmt.Sscanf(header, "Bearer %s", &proof.Token); err != nil {
		return nil, errStranger
	}
	key := headerKey(header, r.RemoteAddr)
	if v := d.find(key); v != nil && d.believes(r.Context(), key, v) {
		return v, nil
	}
	return d.admit(r.Context(), key, proof)
}

// headerKey is what a program's login is kept under. A hit is neither delayed nor audited, so it must
// be no way to guess passwords: it holds for one address, and no cookie can contain its semicolon.
func headerKey(header, remote string) string {
	host, _, _ := net.SplitHostPort(remote) // empty on a Unix socket
	return fmt.Sprintf("%s;%x", host, sha256.Sum256([]byte(header)))
}

func (d *door) find(key string) *visitor {
	d.mu.Lock()
	defer d.mu.Unlock()
	v := d.inside[key]
	if v == nil || time.Since(v.seen) > visitorLife && v.named() {
		return nil
	}
	v.seen = time.Now()
	return v
}

// believes has a visitor prove himself again now and then: his password may be another by now.
func (d *door) believes(ctx context.Context, key string, v *visitor) bool {
	d.mu.Lock()
	due := time.Since(v.proven) > proofLife
	if due {
		v.proven = time.Now()
	}
	d.mu.Unlock()
	if !due {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	c, err := client.Open(ctx, d.metas, v.proof.Options()...)
	if err == nil {
		_ = c.Close()
	}
	if errors.Is(err, client.ErrDenied) {
		d.leave(key)
		return false
	}
	return true
}

// admit lets somebody in whom the servers believe.
func (d *door) admit(ctx context.Context, key string, proof command.Proof) (*visitor, error) {
	v := newVisitor(d.metas, proof)
	if _, err := v.connect(ctx); err != nil {
		return nil, err
	}
	return d.enter(key, v), nil
}

// enter gives the visitor of a key: v, unless another was faster.
func (d *door) enter(key string, v *visitor) *visitor {
	d.mu.Lock()
	defer d.mu.Unlock()
	if first := d.inside[key]; first != nil || d.closed {
		d.leaving.Go(func() { _ = v.close() }) // nothing is lost with connections
		return cmp.Or(first, v)
	}
	d.makeRoomLocked()
	d.inside[key] = v
	return v
}

func (d *door) makeRoomLocked() {
	var oldest string
	for key, v := range d.inside {
		if time.Since(v.seen) > visitorLife {
			d.leaveLocked(key)
		} else if o := d.inside[oldest]; o == nil || v.seen.Before(o.seen) {
			oldest = key
		}
	}
	if len(d.inside) >= maxVisitors {
		d.leaveLocked(oldest)
	}
}

func (d *door) leaveLocked(key string) {
	if v := d.inside[key]; v != nil {
		delete(d.inside, key)
		d.leaving.Go(func() { _ = v.close() })
	}
}

// login takes a user and a password, or a token, and gives a cookie for them.
func (d *door) login(w http.ResponseWriter, r *http.Request) {
	proof := command.Proof{Cert: d.authority}
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxLogin)).Decode(&struct {
		User     *string `json:"user"`
		Password *string `json:"password"`
		Token    *string `json:"token"`
	}{&proof.User, &proof.Password, &proof.Token}); err != nil || proof.User == "" && proof.Token == "" {
		refuse(w, http.StatusBadRequest, errors.New("give user and password, or token"))
		return
	}
	if d.authority == "" {
		refuse(w, http.StatusBadRequest, errors.New("this cluster asks nobody who he is"))
		return
	}
	key := rand.Text()
	if _, err := d.admit(r.Context(), key, proof); err != nil {
		turnAway(w, err)
		return
	}
	http.SetCookie(w, &http.Cookie{Name: cookie, Value: key, Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	answer(w, http.StatusOK, struct{}{})
}

// maxLogin is the size of a login. An OIDC token with many groups has well over 4 KB.
const maxLogin = 32 << 10

func (d *door) logout(w http.ResponseWriter, r *http.Request) {
	if c, err := r.Cookie(cookie); err == nil {
		d.leave(c.Value)
	}
	http.SetCookie(w, &http.Cookie{Name: cookie, Path: "/", Secure: true, HttpOnly: true, MaxAge: -1})
	answer(w, http.StatusOK, struct{}{})
}

func (d *door) leave(key string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leaveLocked(key)
}

func (d *door) close() {
	d.mu.Lock()
	d.closed = true
	for key := range d.inside {
		d.leaveLocked(key)
	}
	d.mu.Unlock()
	d.leaving.Wait()
}

// turnAway answers those whom the servers do not believe, or cannot be asked about.
func turnAway(w http.ResponseWriter, err error) {
	switch {
	case errors.Is(err, errStranger):
		refuse(w, http.StatusUnauthorized, err)
	case errors.Is(err, client.ErrDenied):
		refuse(w, http.StatusUnauthorized, errors.New("wrong user, password or token"))
	default:
		refuse(w, http.StatusBadGateway, err)
	}
}
