package acl

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/auth/secrets"
)

// Limits of the rules, which every node holds in memory and gets anew with each change.
const (
	MaxUsers  = 4096
	MaxRoles  = 256
	maxOfUser = 64 // grants, networks and tokens of a user, of each kind
)

// Anonymous is the user name of an unauthenticated caller whose address is in no user's networks.
const Anonymous = "anonymous"

// Rules say what users may do. They are never changed in place; nil are rules that grant
// nothing.
type Rules struct {
	Users map[string]User `json:"users,omitempty"`
	Roles map[string]Role `json:"roles,omitempty"` // beside those built in
	OIDC  Provider        `json:"oidc,omitzero"`

	// numbers are by user; see NumberOf. Only Text writes them, so clients neither see nor choose them.
	numbers map[string]uint64
}

// storedRules is the form of Text.
type storedRules struct {
	*Rules
	Numbers map[string]uint64 `json:"numbers,omitempty"`
}

// User is a person or a program.
type User struct {
	Grants []Granted `json:"grants,omitempty"`
	// From are networks whose callers are this user when they prove nothing else.
	From     []netip.Prefix `json:"from,omitempty"`
	Password string         `json:"password,omitempty"` // see secrets.HashPassword
	Tokens   []string       `json:"tokens,omitempty"`   // see secrets.HashToken
}

// Granted gives a role on the tables that match a pattern: an exact name, or a prefix followed by
// "*". The pattern "*" alone also covers the cluster itself.
type Granted struct {
	Role   string `json:"role"`
	Tables string `json:"tables"`
	// Part, unless empty, is such a pattern of hash keys, sets or keys, by the table's model.
	Part string `json:"part,omitempty"`
}

func (g Granted) String() string {
	if g.Part == "" {
		return g.Role + " on " + g.Tables
	}
	return g.Role + " on " + g.Part + " of " + g.Tables
}

// Change is one change of the rules. Do says which, and the fields that belong to it are set.
type Change struct {
	Do     string         `json:"do"`
	User   string         `json:"user,omitempty"`
	Role   string         `json:"role,omitempty"`
	Tables string         `json:"tables,omitempty"`
	Rights Rights         `json:"rights,omitempty"`
	From   []netip.Prefix `json:"from,omitempty"`
	Hash   string         `json:"hash,omitempty"` // of a password or token
	Rules  *Rules         `json:"rules,omitempty"`

	Part       string      `json:"part,omitempty"`
	Token      string      `json:"token,omitempty"` // see secrets.TokenID
	Privileges []Privilege `json:"privileges,omitempty"`
	Quota      QuotaChange `json:"quota,omitzero"`
	OIDC       Provider    `json:"oidc,omitzero"`
	Steps      []Change    `json:"steps,omitempty"`
	// Force lets DoDropRole revoke the role from its users, and lets DoRevoke succeed if the grant
	// does not exist.
	Force bool `json:"force,omitempty"`
}

// What Change.Do may be.
const (
	DoGrant      = "grant"       // Role on Part of Tables to User, who is made if need be
	DoRevoke     = "revoke"      // the same grant
	DoFrom       = "from"        // networks of User, instead of those before
	DoPassword   = "password"    // Hash; empty takes it away
	DoAddToken   = "add-token"   // Hash
	DoDropTokens = "drop-tokens" // Token of User, or all
	DoDropUser   = "drop-user"   // with all that he has
	DoSetRole    = "set-role"    // Role has Rights
	DoDropRole   = "drop-role"   // that nobody has
	DoAdd        = "add"         // users and roles of Rules whose names are free

	DoCreateUser     = "create-user"     // User, who must be new
	DoNeedUser       = "need-user"       // changes nothing, and fails unless User exists
	DoCreateRole     = "create-role"     // Role, which must be new, with Rights, Privileges, From and Quota
	DoRoleFrom       = "role-from"       // networks of Role, instead of those before
	DoQuota          = "quota"           // Quota of Role
	DoAddPrivileges  = "add-privileges"  // Privileges to Role
	DoDropPrivileges = "drop-privileges" // Privileges from Role
	DoProvider       = "provider"        // OIDC; the zero one takes it away
	DoAll            = "all"             // all Steps, or none
)

const (
	patternLength = 255 // bytes, as a table's name
	hashLength    = 256 // bytes
	everything    = "*"
)

// ParseRules reads what Text writes. An empty text gives rules that grant nothing.
func ParseRules(text string) (*Rules, error) {
	stored := storedRules{Rules: &Rules{}}
	err := strict(text, &stored)
	stored.numbers = stored.Numbers
	return stored.Rules, err
}

// ParseChange reads what Text writes. Unknown fields are an error, because ignoring one, such as a
// restriction added by a newer release, would apply a different change.
func ParseChange(text string) (c Change, err error) {
	err = strict(text, &c)
	return c, err
}

// strict decodes JSON, and fails rather than ignore any part of it.
func strict(text string, v any) error {
	if text == "" {
		return nil
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("unexpected text after the JSON object; send one object at a time")
	}
	return nil
}

// Text writes the rules. Equal ones give equal texts.
func (r *Rules) Text() string {
	if r == nil || len(r.Users)+len(r.Roles) == 0 && r.OIDC == (Provider{}) {
		return ""
	}
	return mustText(storedRules{r, r.numbers})
}

// Shown returns a copy for display, in which a password hash is replaced by "set" and each token
// hash by the token's id.
func (r *Rules) Shown() *Rules {
	if r == nil {
		return nil
	}
	shown := &Rules{Users: map[string]User{}, Roles: r.Roles, OIDC: r.OIDC}
	for name, u := range r.Users {
		if u.Password != "" {
			u.Password = "set"
		}
		u.Tokens = slices.Clone(u.Tokens)
		for i, hash := range u.Tokens {
			u.Tokens[i] = secrets.TokenID(hash)
		}
		shown.Users[name] = u
	}
	return shown
}

// Text writes the change.
func (c Change) Text() string { return mustText(c) }

func mustText(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic("auth: " + err.Error()) // plain values always encode
	}
	return string(b)
}

// With gives the rules after a change, or says why it makes no sense.
//
// r is not modified. After an error the returned rules may be half changed and must be discarded.
func (r *Rules) With(c Change) (*Rules, error) { return WithNumbered(r, c, 0) }

// WithNumbered is r.With, and gives a number to the users that the change creates. 0 stands for none.
func WithNumbered(r *Rules, c Change, number uint64) (*Rules, error) {
	next := &Rules{Users: map[string]User{}, Roles: map[string]Role{}}
	if r != nil {
		maps.Copy(next.Users, r.Users)
		maps.Copy(next.Roles, r.Roles)
		next.OIDC, next.numbers = r.OIDC, maps.Clone(r.numbers)
	}
	err := next.apply(c, number)
	if len(next.numbers) == 0 {
		next.numbers = nil // as ParseRules gives it
	}
	return next, err
}

// NumberOf returns what tells a user from earlier users of the same name. It is 0 for a user who was created before
// release.UserNumbers.
func NumberOf(r *Rules, user string) (number uint64, exists bool) {
	if r == nil {
		return 0, false
	}
	_, exists = r.Users[user]
	return r.numbers[user], exists
}

// apply modifies r in place, and so must only be called on the private copy that With makes.
// Discarding that copy after an error is what makes DoAll atomic.
func (r *Rules) apply(c Change, number uint64) error {
	switch c.Do {
	case DoCreateRole, DoSetRole, DoDropRole, DoRoleFrom, DoQuota, DoAddPrivileges, DoDropPrivileges:
		return r.changeRole(c)
	case DoAdd:
		return r.add(c.Rules, number)
	case DoProvider:
		r.OIDC = c.OIDC
		return c.OIDC.validate()
	case DoAll:
		for _, step := range c.Steps {
			if err := r.apply(step, number); err != nil {
				return err
			}
		}
		return nil
	}
	return r.changeUser(c, number)
}

// checkUser says why a change cannot be about the user that it names.
func (r *Rules) checkUser(c Change) error {
	external := ValidExternal(c.User)
	if !external && !cert.NameForm.MatchString(c.User) {
		return fmt.Errorf("invalid user name %q", c.User)
	}
	switch _, known := r.Users[c.User]; {
	case c.User == cert.Root:
		return errors.New(
			"the user root cannot be changed: it has all rights, and authenticates only with the certificate named root")
	case !known && (c.Do == DoRevoke || c.Do == DoDropUser || c.Do == DoDropTokens || c.Do == DoNeedUser):
		return fmt.Errorf("%w %q", ErrNoUser, c.User)
	case known && c.Do == DoCreateUser:
		return fmt.Errorf("%w %q", ErrUserExists, c.User)
	case external && (c.Hash != "" || len(c.From) > 0):
		return fmt.Errorf("%s can only be authenticated by the OIDC provider", c.User)
	}
	return nil
}

// changeUser applies a change to one user. A missing user is created implicitly, unless checkUser
// requires it to exist.
func (r *Rules) changeUser(c Change, number uint64) error {
	if err := r.checkUser(c); err != nil {
		return err
	}
	if c.Do == DoDropUser {
		delete(r.Users, c.User)
		delete(r.numbers, c.User)
		return nil
	}
	u, exists := r.Users[c.User]
	if !exists && number != 0 {
		if r.numbers == nil {
			r.numbers = map[string]uint64{}
		}
		r.numbers[c.User] = number
	}
	if err := r.change(&u, c); err != nil {
		return err
	}
	if r.Users[c.User] = u; len(r.Users) > MaxUsers {
		return fmt.Errorf("the limit of %d users has been reached", MaxUsers)
	}
	if max(len(u.Grants), len(u.From), len(u.Tokens)) > maxOfUser {
		return fmt.Errorf("a user can have at most %d grants, and as many networks and tokens", maxOfUser)
	}
	return nil
}

// add imports the roles and users of others whose names are unused. It replays them as ordinary
// changes, so that they are validated, and adds the roles first because grants refer to them. If a
// role's name is taken, imported users get the existing role.
func (r *Rules) add(others *Rules, number uint64) error {
	free, _ := r.Free(others)
	for _, name := range slices.Sorted(maps.Keys(free.Roles)) {
		role := free.Roles[name]
		quota := QuotaChange{&role.Quota.Reads, &role.Quota.Writes, &role.Quota.Bytes, &role.Quota.Connections}
		if err := r.changeRole(Change{Do: DoCreateRole, Role: name, Rights: role.Rights, Privileges: role.Privileges, From: role.From, Quota: quota}); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(free.Users)) {
		u := free.Users[name]
		changes := []Change{{Do: DoFrom, From: u.From}, {Do: DoPassword, Hash: u.Password}}
		for _, g := range u.Grants {
			changes = append(changes, Change{Do: DoGrant, Role: g.Role, Tables: g.Tables, Part: g.Part})
		}
		for _, t := range u.Tokens {
			changes = append(changes, Change{Do: DoAddToken, Hash: t})
		}
		for _, c := range changes {
			c.User = name
			if err := r.changeUser(c, number); err != nil {
				return fmt.Errorf("user %s: %w", name, err)
			}
		}
	}
	return nil
}

// Free compares others with r. free holds the users and roles whose names r does not use. taken
// lists those that exist in both with different definitions. Identical ones are in neither.
func (r *Rules) Free(others *Rules) (free *Rules, taken []string) {
	r, others = cmp.Or(r, &Rules{}), cmp.Or(others, &Rules{})
	roles, takenRoles := freeOf("role", r.Roles, others.Roles)
	users, takenUsers := freeOf("user", r.Users, others.Users)
	return &Rules{Users: users, Roles: roles}, append(takenRoles, takenUsers...)
}

func freeOf[T any](kind string, own, others map[string]T) (free map[string]T, taken []string) {
	free = map[string]T{}
	for _, name := range slices.Sorted(maps.Keys(others)) {
		if old, there := own[name]; !there {
			free[name] = others[name]
		} else if mustText(old) != mustText(others[name]) {
			taken = append(taken, kind+" "+name)
		}
	}
	return free, taken
}

// Names are those of all roles and users, with the word in front.
func (r *Rules) Names() (names []string) {
	for name := range r.Roles {
		names = append(names, "role "+name)
	}
	for name := range r.Users {
		names = append(names, "user "+name)
	}
	slices.Sort(names)
	return names
}

// change never writes into the user's slices: older rules share them.
func (r *Rules) change(u *User, c Change) error {
	if len(c.Hash) > hashLength || c.Do == DoAddToken && c.Hash == "" {
		return errors.New("invalid password or token hash")
	}
	switch c.Do {
	case DoCreateUser, DoNeedUser:
	case DoGrant, DoRevoke:
		return r.changeGrant(u, c)
	case DoFrom:
		u.From = c.From
	case DoPassword:
		u.Password = c.Hash
	case DoAddToken:
		u.Tokens = including(u.Tokens, c.Hash)
	case DoDropTokens:
		dropped := func(hash string) bool { return c.Token == "" || c.Token == secrets.TokenID(hash) }
		if c.Token != "" && !slices.ContainsFunc(u.Tokens, dropped) {
			return fmt.Errorf("%s has no token with that ID; run `token list` to see the IDs", c.User)
		}
		u.Tokens = slices.DeleteFunc(slices.Clone(u.Tokens), dropped)
	default:
		return fmt.Errorf("unknown access rule change %q", c.Do)
	}
	return nil
}

func (r *Rules) changeGrant(u *User, c Change) error {
	grant := Granted{c.Role, c.Tables, c.Part}
	switch _, known := r.Role(c.Role); {
	case !known:
		return fmt.Errorf("%w %q; the available roles are %s", ErrNoRole, c.Role, strings.Join(r.RoleNames(), ", "))
	case c.Do == DoRevoke && !c.Force && !slices.Contains(u.Grants, grant):
		return fmt.Errorf("%s does not have the grant %s", c.User, grant)
	case c.Do == DoRevoke:
		u.Grants = slices.DeleteFunc(slices.Clone(u.Grants), func(g Granted) bool { return g == grant })
	case !validPattern(c.Part):
		return fmt.Errorf("invalid part %q: expected a name, or a prefix followed by *", c.Part)
	case c.Tables == "" || !validPattern(c.Tables):
		return fmt.Errorf("invalid table pattern %q: expected a table name, or a prefix followed by *", c.Tables)
	default:
		u.Grants = including(u.Grants, grant)
	}
	return nil
}

// including returns list with x appended if it is missing, which makes changes idempotent. It never
// writes to the array behind list.
func including[T comparable](list []T, x T) []T {
	if slices.Contains(list, x) {
		return list
	}
	return append(slices.Clip(list), x)
}

// Owner returns the user that an unauthenticated caller from this address counts as. The longest
// matching prefix wins, and then the first name in sort order. Without a match it is Anonymous.
func (r *Rules) Owner(from netip.Addr) string {
	owner, bits := Anonymous, -1
	for name, u := range r.Users {
		for _, p := range u.From {
			if p.Contains(from) && (p.Bits() > bits || p.Bits() == bits && name < owner) {
				owner, bits = name, p.Bits()
			}
		}
	}
	return owner
}

// PasswordOf is the hash of a user's password; empty if there is none.
func (r *Rules) PasswordOf(user string) string {
	if r == nil {
		return ""
	}
	return r.Users[user].Password
}

// Redacted is the text of a change without hashes and certificates.
func (c Change) Redacted() string {
	var steps []string
	for _, step := range c.Steps {
		steps = append(steps, step.Redacted())
	}
	if len(steps) > 0 {
		return strings.Join(steps, " ")
	}
	c.Hash, c.Rules, c.OIDC.Authority = "", c.Rules.Shown(), ""
	return c.Text()
}
