package aerospike

import (
	"encoding/base64"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/argon2"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/test/gatetest"
)

type fields = map[aerospike.FieldType]string

func (c *client) admin(command uint8, f fields) aerospike.Admin {
	c.t.Helper()
	m := aerospike.Admin{Command: command}
	for kind, value := range f {
		m.Fields = aerospike.AppendField(m.Fields, kind, []byte(value))
	}
	first, _, err := aerospike.CutAdmin(c.exchange(framed(aerospike.TypeAdmin, m.AppendTo(nil))))
	require.NoError(c.t, err)
	if first.Result == aerospike.OK && (command == aerospike.AdminQueryUsers || command == aerospike.AdminQueryRoles) {
		require.Equal(c.t, aerospike.EndOfList, c.exchange(nil)[1], "in a frame of its own")
	}
	return first
}

func names(all ...string) string { return string(aerospike.AppendNames(nil, all)) }

const (
	fUser, fRole, fRoles = aerospike.AdminUser, aerospike.AdminRole, aerospike.AdminRoles
	fPrivileges          = aerospike.AdminPrivileges
	readSetS             = "\x01\x0a\x01t\x01s"
)

func TestRoleTakesEffectOnOpenConnections(t *testing.T) {
	s, c := alone(t)
	role := fields{fRole: "clerk", fPrivileges: readSetS, aerospike.AdminAllowList: "10.0.0.0/8,127.0.0.1", aerospike.AdminReadQuota: "\x00\x00\x10\x00"}
	require.Zero(t, c.admin(aerospike.AdminCreateRole, role).Result)
	shown := c.admin(aerospike.AdminQueryRoles, fields{fRole: "clerk"})
	for kind, value := range role {
		require.Equal(t, value, string(shown.Fields.Get(kind)))
	}
	dan := s.dial("dan")
	for i, step := range []struct {
		command uint8
		fields
	}{ // they give and take in turn
		{aerospike.AdminGrantRoles, fields{fUser: "dan", fRoles: names("clerk")}},
		{aerospike.AdminSetAllowList, fields{fRole: "clerk", aerospike.AdminAllowList: "10.0.0.1"}},
		{aerospike.AdminSetAllowList, fields{fRole: "clerk"}},
		{aerospike.AdminRevokePrivileges, fields{fRole: "clerk", fPrivileges: readSetS}},
		{aerospike.AdminGrantPrivileges, fields{fRole: "clerk", fPrivileges: "\x01\x0a\x00\x00"}},
		{aerospike.AdminDropRole, fields{fRole: "clerk"}},
		{aerospike.AdminGrantRoles, fields{fUser: "dan", fRoles: names("reader@t/s")}},
		{aerospike.AdminRevokeRoles, fields{fUser: "dan", fRoles: names("read", "reader@t/s")}},
		{aerospike.AdminGrantRoles, fields{fUser: "dan", fRoles: names("read")}},
		{aerospike.AdminDropUser, fields{fUser: "dan"}},
	} {
		require.Zero(t, c.admin(step.command, step.fields).Result, step)
		dan.expect([]uint8{aerospike.NotFound, aerospike.RoleViolation}[i%2], get("s", 1), step)
	}
}

func TestRefusedAdminCommandsChangeNothing(t *testing.T) {
	s, c := alone(t)
	before, ada := s.Rules.Load(), s.dial("ada")
	for _, tc := range []struct {
		command, want uint8
		fields
	}{
		{99, aerospike.InvalidCommand, nil},
		{aerospike.AdminCreateUser, aerospike.InvalidUser, fields{fUser: "a b"}},
		{aerospike.AdminDropUser, aerospike.InvalidUser, fields{fUser: "none"}},
		{aerospike.AdminDropUser, aerospike.InvalidUser, fields{fUser: "a b"}},
		{aerospike.AdminGrantRoles, aerospike.InvalidUser, fields{fUser: "", fRoles: names("read")}},
		{aerospike.AdminRevokeRoles, aerospike.InvalidUser, fields{fUser: "a!", fRoles: names("read")}},
		{aerospike.AdminChangePassword, aerospike.InvalidUser, fields{fUser: "none"}},
		{aerospike.AdminChangePassword, aerospike.InvalidCredential, fields{fUser: "bob"}},
		{aerospike.AdminQueryUsers, aerospike.InvalidUser, fields{fUser: "none"}},
		{aerospike.AdminGrantRoles, aerospike.InvalidUser, fields{fUser: "none", fRoles: names("read")}},
		{aerospike.AdminGrantRoles, aerospike.InvalidRole, fields{fUser: "ada", fRoles: names("read", "none")}},
		{aerospike.AdminGrantRoles, aerospike.InvalidRole, fields{fUser: "ada", fRoles: "\x02\x04read"}},
		{aerospike.AdminQueryRoles, aerospike.InvalidRole, fields{fRole: "none"}},
		{aerospike.AdminDropRole, aerospike.InvalidRole, fields{fRole: "read"}},
		{aerospike.AdminCreateRole, aerospike.InvalidRole, nil},
		{aerospike.AdminCreateRole, aerospike.InvalidPrivilege, fields{fRole: "r", fPrivileges: "\x01\x0f\x00\x00"}},
		{aerospike.AdminCreateRole, aerospike.InvalidPrivilege, fields{fRole: "r", fPrivileges: "\x01\x0a\x00\x01s"}},
		{aerospike.AdminCreateRole, aerospike.InvalidPrivilege, fields{fRole: "r", fPrivileges: "\x01\x0a\x02t*\x00"}},
		{aerospike.AdminCreateRole, aerospike.InvalidAllowList, fields{fRole: "r", aerospike.AdminAllowList: "here"}},
		{aerospike.AdminCreateRole, aerospike.InvalidQuota, fields{fRole: "r", aerospike.AdminWriteQuota: "\xff\xff\xff"}},
	} {
		require.Equal(t, tc.want, c.admin(tc.command, tc.fields).Result, tc)
		require.Equal(t, aerospike.RoleViolation, ada.admin(tc.command, tc.fields).Result, tc)
	}
	require.Equal(t, aerospike.RoleViolation, ada.admin(aerospike.AdminSetPassword, fields{fUser: "ada"}).Result, "without the old one")
	require.Equal(t, aerospike.RoleViolation, ada.admin(aerospike.AdminChangePassword, fields{fUser: "bob"}).Result)
	require.EqualValues(t, names("writer@t/s"), ada.admin(aerospike.AdminQueryUsers, fields{fUser: "ada"}).Fields.Get(fRoles))
	s.metasDown.Store(true)
	require.Equal(t, aerospike.Timeout, c.admin(aerospike.AdminDropUser, fields{fUser: "ada"}).Result, "nobody knows")
	require.Same(t, before, s.Rules.Load())
}

func TestRolesOfAUserAreListedInOrder(t *testing.T) {
	_, c := alone(t)
	require.Zero(t, c.admin(aerospike.AdminGrantRoles, fields{fUser: "bob", fRoles: names("sys-admin", "read")}).Result)
	listed := c.admin(aerospike.AdminQueryUsers, fields{fUser: "bob"}).Fields.Get(fRoles)
	require.EqualValues(t, names("read", "reader@t", "sys-admin"), listed)
}

func TestLoginByCertificate(t *testing.T) {
	s, _ := alone(t)
	stranger := s.dial("")
	require.Equal(t, aerospike.InvalidCredential, stranger.admin(aerospike.AdminLogin, fields{fUser: "bob"}).Result)
	token := string(s.dial("bob").admin(aerospike.AdminLogin, nil).Fields.Get(aerospike.AdminSession))
	require.Zero(t, s.dial("bob").admin(aerospike.AdminAuthenticate, fields{aerospike.AdminSession: token}).Result)
	for _, forged := range []fields{{fUser: "root", aerospike.AdminSession: token}, {fUser: "bob", aerospike.AdminSession: token[1:]}, {fUser: "bob"}} {
		require.Equal(t, aerospike.SessionExpired, stranger.admin(aerospike.AdminAuthenticate, forged).Result)
	}
	stranger.expect(aerospike.RoleViolation, get("s", 1))
	s.Rules.Store(nil)
	require.Equal(t, aerospike.Timeout, stranger.admin(aerospike.AdminLogin, nil).Result, "no verdict before the rules are known")
}

// guarded returns a session for admin messages, with testRules and an audit log.
func guarded(t *testing.T, user string, changes ...acl.Change) (*session, *[]auth.Event) {
	rules, err := acl.ParseRules(testRules)
	require.NoError(t, err)
	s, events := offline(), new([]auth.Event)
	o := &s.front.o
	o.Guard = auth.NewGuard(true, func() *acl.Rules { return rules })
	o.Guard.Record = func(e auth.Event) { *events = append(*events, e) }
	o.Rules = func() (*acl.Rules, error) { return rules.Shown(), nil }
	o.Change = func(c acl.Change) (err error) { rules, err = rules.With(c); return err }
	for _, c := range changes {
		require.NoError(t, o.Change(c))
	}
	s.nc, _ = net.Pipe()
	s.who = gatetest.User(user)
	return s, events
}

func (s *session) adminCall(command uint8, f fields) []aerospike.Admin {
	m := aerospike.Admin{Command: command}
	for kind, value := range f {
		m.Fields = aerospike.AppendField(m.Fields, kind, []byte(value))
	}
	return s.administer(&m)
}

// Credentials have 60 characters.
var secret, guess = strings.Repeat("s", 60), strings.Repeat("g", 60)

// withCredential gives ada a password that is quick to check.
func withCredential(credential string) acl.Change {
	salt, text := make([]byte, 16), base64.RawStdEncoding.EncodeToString
	hash := "$argon2id$v=19$m=8,t=1,p=1$" + text(salt) + "$" + text(argon2.IDKey([]byte(credential), salt, 1, 8, 1, 32))
	return acl.Change{Do: acl.DoPassword, User: "ada", Hash: hash}
}

func TestSessionOfAPassword(t *testing.T) {
	s, events := guarded(t, "", withCredential(secret))
	stranger, guard := s.who, s.front.o.Guard
	require.Equal(t, []aerospike.Admin{{Result: 65}}, s.adminCall(aerospike.AdminLogin, fields{fUser: "ada", aerospike.AdminCredential: guess}))
	require.Same(t, stranger, s.who)
	require.True(t, len(*events) == 1 && (*events)[0].Refused())

	login := s.adminCall(aerospike.AdminLogin, fields{fUser: "ada", aerospike.AdminCredential: secret})[0]
	require.Equal(t, "ada", guard.Name(s.who))
	require.Greater(t, login.Fields.Uint32(aerospike.AdminSessionLife), uint32(60), "or the Go client complains")
	present := func(user string) string {
		s.who = stranger
		s.adminCall(aerospike.AdminAuthenticate, fields{fUser: user, aerospike.AdminSession: string(login.Fields.Get(aerospike.AdminSession))})
		return guard.Name(s.who)
	}
	require.Equal(t, "ada", present("ada"))
	require.Equal(t, acl.Anonymous, present("bob"))
	require.NoError(t, s.front.o.Change(withCredential(guess)))
	require.Equal(t, acl.Anonymous, present("ada"))
}

func TestChangeOfAPasswordNeedsTheOldOne(t *testing.T) {
	for _, tc := range []struct {
		caller, old string
		want        error
	}{
		{"ada", secret, nil}, {"ada", guess, secrets.ErrUnproven},
		{"root", secret, nil}, {"root", guess, secrets.ErrUnproven},
		{"bob", secret, acl.ErrRefused}, {"", secret, acl.ErrRefused},
	} {
		s, _ := guarded(t, tc.caller, withCredential(secret))
		m := aerospike.Admin{Command: aerospike.AdminChangePassword, Fields: aerospike.AppendField(nil, aerospike.AdminOldPassword, []byte(tc.old))}
		require.ErrorIs(t, s.mayChange(&m, "ada"), tc.want, tc)
	}
}

func TestChangedPasswordEndsConnectionsUnlessTheirClientChangedIt(t *testing.T) {
	s, _ := guarded(t, "", withCredential(secret))
	require.Zero(t, s.adminCall(aerospike.AdminLogin, fields{fUser: "ada", aerospike.AdminCredential: secret})[0].Result)
	change := fields{fUser: "ada", aerospike.AdminOldPassword: secret, aerospike.AdminPassword: guess}
	require.Zero(t, s.adminCall(aerospike.AdminChangePassword, change)[0].Result)
	require.NoError(t, s.mayRead(1))
	require.NoError(t, s.front.o.Change(withCredential("reset")))
	require.ErrorIs(t, s.mayRead(1), errLapsed)
}

func TestDroppedTokenEndsItsConnections(t *testing.T) {
	token, hash, err := secrets.NewToken()
	require.NoError(t, err)
	s, _ := guarded(t, "", acl.Change{Do: acl.DoAddToken, User: "bob", Hash: hash})
	require.Zero(t, s.adminCall(aerospike.AdminLogin, fields{aerospike.AdminClear: secrets.Bearer(token)})[0].Result)
	require.NoError(t, s.mayRead(auth.StrangerBytes+1))
	require.NoError(t, s.front.o.Change(acl.Change{Do: acl.DoDropTokens, User: "bob"}))
	require.ErrorIs(t, s.mayRead(1), errLapsed)
}

func TestLoginFailsWhenAllowListsLeaveNoRole(t *testing.T) {
	for user, want := range map[string]uint8{"fay": 82, "bob": 0} { // who has another role
		s, _ := guarded(t, user, acl.Change{Do: acl.DoCreateRole, Role: "office", Rights: acl.Read, From: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}},
			acl.Change{Do: acl.DoGrant, User: user, Role: "office", Tables: "*"})
		answer := s.adminCall(aerospike.AdminLogin, nil)[0]
		require.Equal(t, want, answer.Result)
		require.Equal(t, want == 0, answer.Fields.Get(aerospike.AdminSession) != nil)
	}
}

func TestEveryAttemptAtAChangeIsAudited(t *testing.T) {
	s, events := guarded(t, "root")
	attempt := func(role string, want uint8) {
		t.Helper()
		*events = nil
		require.Equal(t, want, s.adminCall(aerospike.AdminCreateRole, fields{fRole: role})[0].Result)
		require.Len(t, *events, 1)
		require.Equal(t, want == aerospike.OK, (*events)[0].Err == nil)
	}
	attempt("clerk", aerospike.OK)
	require.Contains(t, (*events)[0].Call, "clerk")
	attempt("clerk", aerospike.RoleExists)
	attempt("a b", aerospike.InvalidRole)
	s.front.o.Rules = func() (*acl.Rules, error) { return nil, errMetasDown }
	attempt("late", aerospike.Timeout)
	require.Equal(t, []aerospike.Admin{{Result: aerospike.Timeout}}, s.adminCall(aerospike.AdminQueryUsers, nil), "not an empty list")
	s.who = gatetest.User("bob")
	attempt("own", aerospike.RoleViolation)
}

func TestChangeOfRightsIsAcknowledgedWhenAllServersHaveIt(t *testing.T) {
	node, c := alone(t)
	latest := c.ask(askRules)
	require.Contains(t, node.dial("bob").ask(askRules), "ERROR:81")
	for stale, want := range map[string]time.Duration{hashOf("old"): 5 * lookAgain, "ERROR:4:unrecognized command": 0} { //nolint:misspell // the protocol's text
		withPeers(t, func(t *testing.T, p *fakePeers) {
			p.o.Gate, p.o.Router, p.o.Inventory, p.o.Guard, p.o.Rules, p.o.Refresh = node.Gate, node.Router, node.Inventory, node.Guard, node.o.Rules, func() {}
			began := time.Now()
			p.restart("1", func(string) string {
				if time.Since(began) < 5*lookAgain {
					return stale
				}
				return latest
			})
			(&session{front: p.Front, who: auth.Server}).awaitRules()
			require.Equal(t, want, time.Since(began))
		})
	}
}

func TestOpenClusterLetsALoginGoOn(t *testing.T) {
	s := offline()
	s.front.o.Guard = auth.NewGuard(false, nil)
	require.NoError(t, s.admin((&aerospike.Admin{Command: aerospike.AdminLogin}).AppendTo(nil)))
	answer, _, err := aerospike.CutAdmin(s.out[aerospike.FrameHeaderLen:])
	require.NoError(t, err)
	require.EqualValues(t, 52, answer.Result, "clients give up after any other")
}
