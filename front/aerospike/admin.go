package aerospike

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/idl/aerospike"
)

// admin serves a login or a command on users and roles. With access control off a login gets
// SecurityOff, on which clients continue without authenticating. Until the server knows the access
// rules it answers Timeout instead.
func (s *session) admin(body []byte) error {
	m, rest, err := aerospike.CutAdmin(body)
	if err != nil || len(rest) > 0 {
		return aerospike.ErrMessage
	}
	answers := []aerospike.Admin{{Result: aerospike.NoSecurity}}
	if m.Command == aerospike.AdminLogin || m.Command == aerospike.AdminAuthenticate {
		answers[0].Result = aerospike.SecurityOff
	}
	if s.front.o.Guard.Starting() {
		answers[0].Result = aerospike.Timeout
	} else if s.front.o.Guard.On() {
		if answers = s.administer(&m); answers[0].Result == aerospike.OK && changesRules(m.Command) {
			s.awaitRules()
		}
	}
	begin := len(s.out)
	s.out = aerospike.AppendFrameHeader(s.out, aerospike.TypeAdmin)
	for i := range answers {
		if answers[i].Result == aerospike.EndOfList { // clients drop what is in the same frame
			aerospike.EndFrame(s.out, begin)
			begin = len(s.out)
			s.out = aerospike.AppendFrameHeader(s.out, aerospike.TypeAdmin)
		}
		s.out = answers[i].AppendTo(s.out)
	}
	aerospike.EndFrame(s.out, begin)
	return nil
}

// administer executes one admin command while access control is on. A successful login or
// authentication changes the identity of the connection; a failed one leaves it as it was.
func (s *session) administer(m *aerospike.Admin) []aerospike.Admin {
	user := string(m.Fields.Get(aerospike.AdminUser))
	switch m.Command {
	case aerospike.AdminLogin:
		return []aerospike.Admin{s.login(user, m.Fields)}
	case aerospike.AdminAuthenticate:
		session := m.Fields.Get(aerospike.AdminSession)
		if s.front.o.Guard.Own(s.who, session) { // whatever user the client names: the certificate counts, as at the login
			return []aerospike.Admin{{}}
		}
		who, err := s.front.o.Guard.Session(user, session, s.nc.RemoteAddr())
		if err != nil {
			return []aerospike.Admin{{Result: aerospike.SessionExpired}} // clients log in again
		}
		s.who = who
		return []aerospike.Admin{{}}
	case aerospike.AdminQueryUsers, aerospike.AdminQueryRoles:
		return s.list(m, user)
	}
	return []aerospike.Admin{{Result: s.change(m, user)}}
}

// login authenticates the connection by password, token or client certificate. The reply carries a
// session token, which the client presents on its other connections with AdminAuthenticate.
func (s *session) login(user string, f aerospike.Fields) aerospike.Admin {
	guard, who, err := s.front.o.Guard, s.who, error(nil)
	clearText, credential := f.Get(aerospike.AdminClear), f.Get(aerospike.AdminCredential)
	switch {
	case clearText != nil && user == "": // Arion's own client, which knows tokens, too
		who, err = guard.Authorize(string(clearText), s.nc.RemoteAddr())
	case clearText != nil:
		who, err = guard.Password(user, string(clearText), s.nc.RemoteAddr())
	case credential != nil:
		who, err = guard.Credential(user, string(credential), s.nc.RemoteAddr())
	case guard.Name(who) == acl.Anonymous: // else the certificate has said it
		err = secrets.ErrUnproven
	}
	if errors.Is(err, auth.ErrProviderDown) {
		return aerospike.Admin{Result: aerospike.Timeout}
	}
	if err != nil {
		guard.Audit(s.who, auth.Event{Remote: s.remote, Call: "login", Err: err})
		return aerospike.Admin{Result: aerospike.InvalidCredential}
	}
	if guard.Fenced(who) {
		guard.Audit(who, auth.Event{Remote: s.remote, Call: "login", Err: acl.ErrRefused})
		return aerospike.Admin{Result: aerospike.NotAllowListed}
	}
	s.who = who
	fields := aerospike.AppendField(nil, aerospike.AdminSession, guard.NewSession(who))
	life := binary.BigEndian.AppendUint32(nil, uint32(auth.SessionLife.Seconds()))
	return aerospike.Admin{Fields: aerospike.AppendField(fields, aerospike.AdminSessionLife, life)}
}

// list answers a query for one or all users or roles. It requires the Grant right, except that
// users may query themselves.
func (s *session) list(m *aerospike.Admin, user string) []aerospike.Admin {
	guard := s.front.o.Guard
	own := m.Command == aerospike.AdminQueryUsers && user == guard.Name(s.who) && !guard.Stranger(s.who)
	if err := guard.May(s.who, acl.Grant, ""); err != nil && !own {
		guard.Audit(s.who, auth.Event{Remote: s.remote, Call: fmt.Sprint("admin command ", m.Command), Err: err})
		return []aerospike.Admin{{Result: aerospike.RoleViolation}}
	}
	rules, err := s.front.o.Rules()
	if err != nil {
		s.front.throttledError(err, "failed to list users")
		return []aerospike.Admin{{Result: aerospike.Timeout}}
	}
	var out []aerospike.Admin
	if m.Command == aerospike.AdminQueryRoles {
		if out = listRoles(rules, string(m.Fields.Get(aerospike.AdminRole))); len(out) == 0 {
			return []aerospike.Admin{{Result: aerospike.InvalidRole}}
		}
	} else if out = s.listUsers(rules, user); len(out) == 0 && user != "" {
		return []aerospike.Admin{{Result: aerospike.InvalidUser}}
	}
	return append(out, aerospike.Admin{Result: aerospike.EndOfList})
}

// change authorizes, translates and commits a change to users or roles. Every attempt is audited.
func (s *session) change(m *aerospike.Admin, user string) (result uint8) {
	e := auth.Event{Remote: s.remote, Call: fmt.Sprint("admin command ", m.Command), Want: acl.Grant}
	defer func() { s.front.o.Guard.Audit(s.who, e) }()
	if e.Err = s.mayChange(m, user); e.Err != nil {
		return adminCode(e.Err)
	}
	var c acl.Change
	if roleCommands[m.Command] != "" {
		c, result = roleChange(m)
	} else {
		c, result = s.userChange(m, user)
	}
	if result != aerospike.OK {
		e.Err = fmt.Errorf("result %d", result)
		return result
	}
	e.Call = "access.change " + c.Redacted()
	result, e.Err = s.front.commit(c)
	return result
}

func changesRules(command uint8) bool {
	switch command {
	case aerospike.AdminLogin, aerospike.AdminAuthenticate, aerospike.AdminQueryUsers, aerospike.AdminQueryRoles:
		return false
	}
	return true
}

// askRules is the info command for a hash of the users and roles that a server goes by.
const askRules = "arion-rules"

// awaitRules waits briefly for a change to reach all servers, so that the client's next command is judged by it.
// A server that answers with an error is not waited for.
func (s *session) awaitRules() {
	if latest, err := s.front.o.Rules(); err == nil {
		want := hashOfRules(latest)
		s.awaitEverywhere(askRules, func(hash string) bool { return hash == want || strings.HasPrefix(hash, "ERROR") })
	}
}

func (s *session) tellRules(*view, *question) string {
	return hashOfRules(s.front.o.Guard.Rules().Shown())
}

func hashOfRules(shown *acl.Rules) string {
	text, _ := json.Marshal(shown) // rules are stored as JSON
	return hashOf(string(text))
}

// mayChange requires the Grant right, except for changing one's own password. AdminChangePassword
// always requires the old password as well.
func (s *session) mayChange(m *aerospike.Admin, user string) error {
	guard := s.front.o.Guard
	if m.Command != aerospike.AdminChangePassword || user != guard.Name(s.who) {
		if err := guard.May(s.who, acl.Grant, ""); err != nil || m.Command != aerospike.AdminChangePassword {
			return err
		}
		if _, known := guard.Rules().Users[user]; !known { // the caller may list the users anyway
			return fmt.Errorf("%w %q", acl.ErrNoUser, user)
		}
	}
	_, err := guard.Credential(user, string(m.Fields.Get(aerospike.AdminOldPassword)), s.nc.RemoteAddr())
	return err
}

// commit sends a change to the meta servers. It first applies the change to a copy of the rules,
// because the meta servers report errors as text and the client needs a specific result code.
func (f *Front) commit(c acl.Change) (uint8, error) {
	rules, err := f.o.Rules()
	if err != nil {
		return aerospike.Timeout, err
	}
	if _, err := rules.With(c); err != nil {
		return adminCode(err), err
	}
	if err := f.o.Change(c); err != nil {
		return aerospike.Timeout, err // it may have been made
	}
	return aerospike.OK, nil
}

var adminCodes = map[error]uint8{
	acl.ErrRefused:      aerospike.RoleViolation,
	secrets.ErrUnproven: aerospike.InvalidCredential,
	acl.ErrNoUser:       aerospike.InvalidUser,
	acl.ErrUserExists:   aerospike.UserExists,
	acl.ErrNoRole:       aerospike.InvalidRole,
	acl.ErrBuiltIn:      aerospike.InvalidRole,
	acl.ErrRoleExists:   aerospike.RoleExists,
}

// adminCode maps an error of package auth to a result code. Unlisted errors become InvalidField.
func adminCode(err error) uint8 {
	for known, code := range adminCodes {
		if errors.Is(err, known) {
			return code
		}
	}
	return aerospike.InvalidField
}
