package redis

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
)

// compatibleVersion is the Redis version that is reported to clients. They use it to decide which commands
// they can send.
const compatibleVersion = "8.0.0"

const (
	// defaultUser is the user name that clients send when they have only a password. Arion treats that password
	// as a token.
	defaultUser  = "default"
	errWrongPass = "WRONGPASS invalid username-password pair or user is disabled."
	errName      = "ERR Client names cannot contain spaces, newlines or special characters."
	// maxLabel is the maximum length of a client's name, library name or library version.
	maxLabel = 1 << 10
)

func servePing(s *session, args [][]byte) {
	switch len(args) {
	case 1:
		s.out.Status("PONG")
	case 2:
		s.out.Bytes(args[1])
	default:
		s.out.Error(errArity("ping"))
	}
}

func serveEcho(s *session, args [][]byte) { s.out.Bytes(args[1]) }

// servePublish handles PUBLISH. It always reports zero receivers, which is accurate because subscribing is
// not supported.
func servePublish(s *session, _ [][]byte) { s.out.Int(0) }

// serveRole handles ROLE. It reports a master without replicas, because every server accepts writes.
func serveRole(s *session, _ [][]byte) {
	s.out.Array(3)
	s.out.String("master")
	s.out.Int(0) // the replication offset
	s.out.Array(0)
}

func serveQuit(s *session, _ [][]byte) {
	s.quit = true
	s.out.OK()
}

func serveReset(s *session, _ [][]byte) {
	s.endTransaction()
	s.who, s.database, s.selected, s.client.name, s.out.V3 = s.front.o.Gate.Who(s.nc), "0", nil, "", false
	s.anyReplica, s.pinned = false, 0
	s.out.Status("RESET")
}

// serveReadsAt returns the handler for READONLY (anyReplica is true) or READWRITE.
func serveReadsAt(anyReplica bool) func(*session, [][]byte) {
	return func(s *session, _ [][]byte) {
		s.anyReplica = anyReplica
		s.out.Status("OK")
	}
}

// maxAgeOf returns the maximum staleness allowed for q, a command outside any transaction or script. It is 0
// unless q is a read and the client has sent READONLY.
func (s *session) maxAgeOf(q *request) time.Duration {
	if !s.anyReplica || q.op.Write() {
		return 0
	}
	t, err := s.selectedTable()
	if err != nil { // the call itself reports the error
		return 0
	}
	return t.Settings.Redis.MaxAge
}

func serveSelect(s *session, args [][]byte) {
	const errRange = "ERR DB index is out of range"
	n, ok := object.ParseInteger(args[1])
	switch {
	case !ok:
		s.out.Error(errInteger)
		return
	case n < math.MinInt32 || n > math.MaxInt32:
		s.out.Error("ERR value is out of range, value must between -2147483648 and 2147483647")
		return
	case n < 0 || n > setting.MaxRedisDatabase:
		s.out.Error(errRange)
		return
	}
	switch _, err := s.findTable(string(args[1])); {
	case errors.Is(err, route.ErrNoTable):
		s.out.Error(errRange + ": " + s.noTableText(string(args[1])))
	case err != nil:
		s.out.Error(s.errorText(err))
	default:
		s.database, s.selected = string(args[1]), nil
		s.pinned = 0
		s.out.OK()
	}
}

func serveAuth(s *session, args [][]byte) {
	var err string
	switch {
	case len(args) > 3:
		err = errSyntax
	case len(args) == 3:
		err = s.login(string(args[1]), string(args[2]))
	case !s.guard.On():
		err = "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"
	default:
		err = s.login(defaultUser, string(args[1]))
	}
	if err != "" {
		s.out.Error(err)
	} else {
		s.out.OK()
	}
}

// login authenticates the connection as user, and returns "" or an error reply. On failure, the connection
// keeps its previous identity.
func (s *session) login(user, secret string) (failure string) {
	switch {
	case !s.guard.On() && user == defaultUser:
		return ""
	case !s.guard.On():
		return errWrongPass
	case s.guard.Starting():
		return errStarting
	case !cert.Encrypted(s.nc):
		return "ERR passwords and tokens are accepted only over TLS"
	}
	// Authorize caches successful logins, so a connection pool pays for only one password check.
	who, err := (*auth.Caller)(nil), secrets.ErrUnproven
	if user == defaultUser || user == "" {
		who, err = s.guard.Authorize(secrets.Bearer(secret), s.nc.RemoteAddr())
	}
	providerDown := errors.Is(err, auth.ErrProviderDown)
	if err != nil { // a password may look like a token
		who, err = s.guard.Authorize(secrets.Basic(user, secret), s.nc.RemoteAddr())
	}
	if err != nil && providerDown {
		return "ERR " + auth.ErrProviderDown.Error()
	}
	if err != nil {
		s.guard.Audit(s.who, auth.Event{Remote: s.peer, Call: "login", Err: err})
		return errWrongPass
	}
	if s.guard.Fenced(who) {
		s.guard.Audit(who, auth.Event{Remote: s.peer, Call: "login", Err: acl.ErrRefused})
		return "NOPERM this user has no rights from this address"
	}
	s.who, s.selected = who, nil
	return ""
}

func serveHello(s *session, args [][]byte) {
	if err := s.hello(args[1:]); err != "" {
		s.out.Error(err)
		return
	}
	w := &s.out
	w.Map(7)
	for _, word := range [...]string{"server", "redis", "version", compatibleVersion, "proto"} {
		w.String(word)
	}
	w.Int(s.protocol())
	w.String("id")
	w.Int(s.id)
	for _, word := range [...]string{"mode", "standalone", "role", "master", "modules"} {
		w.String(word)
	}
	w.Array(0)
}

// hello applies the arguments of HELLO, and returns "" or an error reply.
func (s *session) hello(args [][]byte) (err string) {
	protocol := s.protocol()
	if len(args) > 0 {
		var ok bool
		if protocol, ok = object.ParseInteger(args[0]); !ok {
			return "ERR Protocol version is not an integer or out of range"
		}
		if args = args[1:]; protocol != 2 && protocol != 3 {
			return "NOPROTO unsupported protocol version"
		}
	}
	var login [][]byte
	name := s.client.name
	for len(args) > 0 {
		switch {
		case is(args[0], "auth") && len(args) >= 3:
			login, args = args[1:3], args[3:]
		case is(args[0], "setname") && len(args) >= 2 && !isLabel(args[1]):
			return errName
		case is(args[0], "setname") && len(args) >= 2:
			name, args = string(args[1]), args[2:]
		default:
			return fmt.Sprintf("ERR Syntax error in HELLO option '%s'", quoted(args[0]))
		}
	}
	if login != nil {
		if err := s.login(string(login[0]), string(login[1])); err != "" {
			return err
		}
	}
	if s.unproven() {
		return "NOAUTH HELLO must be called with the client already authenticated, or with its option AUTH"
	}
	s.client.name, s.out.V3 = name, protocol == 3
	return ""
}

func (s *session) protocol() int64 {
	if s.out.V3 {
		return 3
	}
	return 2
}

func isLabel(arg []byte) bool {
	return len(arg) <= maxLabel && !bytes.ContainsFunc(arg, func(r rune) bool { return r < '!' || r > '~' })
}

var clientCommands = subcommands{
	"id":      {2, func(s *session, _ [][]byte) { s.out.Int(s.id) }},
	"getname": {2, serveGetName},
	"setname": {3, serveSetName},
	"setinfo": {4, serveSetInfo},
	"info":    {2, serveClientInfo},

	"pin-table": {3, servePinTable},
}

func serveGetName(s *session, _ [][]byte) {
	if s.client.name == "" {
		s.out.Null()
	} else {
		s.out.String(s.client.name)
	}
}

func serveSetName(s *session, args [][]byte) {
	if !isLabel(args[2]) {
		s.out.Error(errName)
		return
	}
	s.client.name = string(args[2])
	s.out.OK()
}

func serveSetInfo(s *session, args [][]byte) {
	label, ok := option(map[string]*string{"lib-name": &s.client.library, "lib-ver": &s.client.version}, args[2])
	switch {
	case !ok:
		s.out.Error(fmt.Sprintf("ERR Unrecognized option '%s'", quoted(args[2]))) //nolint:misspell // the protocol's text
	case !isLabel(args[3]):
		s.out.Error(fmt.Sprintf("ERR %s cannot contain spaces, newlines or special characters.", args[2]))
	default:
		*label = string(args[3])
		s.out.OK()
	}
}

func serveClientInfo(s *session, _ [][]byte) {
	user := defaultUser
	if s.guard.On() {
		user = s.guard.Name(s.who)
	}
	s.out.Text(fmt.Sprintf("id=%d addr=%s laddr=%s name=%s age=%d db=%s user=%s resp=%d lib-name=%s lib-ver=%s\n",
		s.id, s.peer, s.nc.LocalAddr(), s.client.name, time.Since(s.opened)/time.Second, s.database, user, s.protocol(), s.client.library, s.client.version))
}

func serveTime(s *session, _ [][]byte) {
	now := s.front.o.Now()
	s.out.Array(2)
	s.out.String(strconv.FormatInt(now.Unix(), 10))
	s.out.String(strconv.Itoa(now.Nanosecond() / 1000))
}
