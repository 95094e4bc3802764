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

// Size limits of the rules. Every node holds the rules in memory, and receives a full copy after each change.
const (
	MaxUsers  = 4096
	MaxRoles  = 256
	maxOfUser = 64 // applies separately to a user's grants, networks and tokens
)

// Anonymous is the user name of an unauthenticated caller whose address does not belong to any user's
// networks.
const Anonymous = "anonymous"

// Rules define the users and roles of a cluster and their rights. Rules are immutable. A nil *Rules grants
// nothing.
type Rules struct {
	Users map[string]User `json:"users,omitempty"`
	Roles map[string]Role `json:"roles,omitempty"` // custom roles, excluding the built-in ones
	OIDC  Provider        `json:"oidc,omitzero"`

	// numbers maps user names to user numbers; see NumberOf. Only Text serialises this field, so clients can
	// neither see nor choose the numbers.
	numbers map[string]uint64
}

// storedRules is the JSON structure that Rules.Text writes.
type storedRules struct {
	*Rules
	Numbers map[string]uint64 `json:"numbers,omitempty"`
}

// User is the account of a person or a program.
type User struct {
	Grants []Granted `json:"grants,omitempty"`
	// From lists networks whose callers are treated as this user if they present no credentials.
	From     []netip.Prefix `json:"from,omitempty"`
	Password string         `json:"password,omitempty"` // see secrets.HashPassword
	Tokens   []string       `json:"tokens,omitempty"`   // see secrets.HashToken
}

// Granted is one of a user's grants. It gives the user a role on the tables that match a pattern. The pattern is
// an exact name, or a prefix followed by "*". The pattern "*" alone also covers the cluster itself.
type Granted struct {
	Role   string `json:"role"`
	Tables string `json:"tables"`
	// Part optionally restricts the grant to the names that match a pattern of the same form as Tables.
	// Depending on the table's model, the names are hash keys, sets or keys.
	Part string `json:"part,omitempty"`
}

func (g Granted) String() string {
	if g.Part == "" {
		return g.Role + " on " + g.Tables
	}
	return g.Role + " on " + g.Part + " of " + g.Tables
}

// Change describes one change to the rules. Do selects the operation, and only the fields that the operation
// uses are set.
type Change struct {
	Do     string         `json:"do"`
	User   string         `json:"user,omitempty"`
	Role   string         `json:"role,omitempty"`
	Tables string         `json:"tables,omitempty"`
	Rights Rights         `json:"rights,omitempty"`
	From   []netip.Prefix `json:"from,omitempty"`
	Hash   string         `json:"hash,omitempty"` // hash of a password or token
	Rules  *Rules         `json:"rules,omitempty"`

	Part       string      `json:"part,omitempty"`
	Token      string      `json:"token,omitempty"` // see secrets.TokenID
	Privileges []Privilege `json:"privileges,omitempty"`
	Quota      QuotaChange `json:"quota,omitzero"`
	OIDC       Provider    `json:"oidc,omitzero"`
	Steps      []Change    `json:"steps,omitempty"`
	// Force makes DoDropRole revoke the role from its users, and makes DoRevoke succeed even if the grant does
	// not exist.
	Force bool `json:"force,omitempty"`
}

// The values of Change.Do.
const (
	DoGrant      = "grant"       // grant Role on Part of Tables to User, creating the user if necessary
	DoRevoke     = "revoke"      // revoke Role on Part of Tables from User
	DoFrom       = "from"        // replace the networks of User with From
	DoPassword   = "password"    // set the password of User to Hash; an empty Hash removes it
	DoAddToken   = "add-token"   // add the token Hash to User
	DoDropTokens = "drop-tokens" // remove Token from User, or all tokens if Token is empty
	DoDropUser   = "drop-user"   // delete User, including its grants and credentials
	DoSetRole    = "set-role"    // set the Rights of Role
	DoDropRole   = "drop-role"   // delete Role, which must not be granted to any user
	DoAdd        = "add"         // import the users and roles in Rules whose names are not in use

	DoCreateUser     = "create-user"     // create User, which must not exist
	DoNeedUser       = "need-user"       // change nothing, but fail unless User exists
	DoCreateRole     = "create-role"     // create Role, which must not exist, with Rights, Privileges, From and Quota
	DoRoleFrom       = "role-from"       // replace the networks of Role with From
	DoQuota          = "quota"           // update the Quota of Role
	DoAddPrivileges  = "add-privileges"  // add Privileges to Role
	DoDropPrivileges = "drop-privileges" // remove Privileges from Role
	DoProvider       = "provider"        // set the provider to OIDC; the zero value removes it
	DoAll            = "all"             // apply all Steps atomically
)

const (
	patternLength = 255 // in bytes; the same limit as for a table name
	hashLength    = 256 // bytes
	everything    = "*"
)

// ParseRules parses the output of Rules.Text. An empty string yields rules that grant nothing.
func ParseRules(text string) (*Rules, error) {
	stored := storedRules{Rules: &Rules{}}
	err := strict(text, &stored)
	stored.numbers = stored.Numbers
	return stored.Rules, err
}

// ParseChange parses the output of Change.Text. Unknown fields are an error, because ignoring one, such as a
// restriction added by a newer release, would apply a different change than intended.
func ParseChange(text string) (c Change, err error) {
	err = strict(text, &c)
	return c, err
}

// strict decodes JSON into v, and rejects unknown fields and trailing data.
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

// Text serialises the rules as JSON. Equal rules produce identical output.
func (r *Rules) Text() string {
	if r == nil || len(r.Users)+len(r.Roles) == 0 && r.OIDC == (Provider{}) {
		return ""
	}
	return mustText(storedRules{r, r.numbers})
}

// Shown returns a copy of the rules that is safe to display. Each password hash is replaced by "set", and
// each token hash by the token's ID.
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

// Text serialises the change as JSON.
func (c Change) Text() string { return mustText(c) }

func mustText(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic("auth: " + err.Error()) // encoding these types cannot fail
	}
	return string(b)
}

// With returns the rules that result from applying c, or an error if the change is invalid.
//
// r is not modified. After an error, the returned rules may be partially changed and must be discarded.
func (r *Rules) With(c Change) (*Rules, error) { return WithNumbered(r, c, 0) }

// WithNumbered is like r.With, but also assigns the given user number (see NumberOf) to any users that the
// change creates. The value 0 assigns no number.
func WithNumbered(r *Rules, c Change, number uint64) (*Rules, error) {
	next := &Rules{Users: map[string]User{}, Roles: map[string]Role{}}
	if r != nil {
		maps.Copy(next.Users, r.Users)
		maps.Copy(next.Roles, r.Roles)
		next.OIDC, next.numbers = r.OIDC, maps.Clone(r.numbers)
	}
	err := next.apply(c, number)
	if len(next.numbers) == 0 {
		next.numbers = nil // match what ParseRules returns
	}
	return next, err
}

// NumberOf returns a user's number, which distinguishes the user from earlier, deleted users with the same
// name. The number is 0 for a user who was created before release.UserNumbers was enabled.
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

// checkUser returns an error if the change cannot be applied to the user that it names.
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
		return fmt.Errorf("the limit of %d users has been reached; remove one with user drop", MaxUsers)
	}
	if max(len(u.Grants), len(u.From), len(u.Tokens)) > maxOfUser {
		return fmt.Errorf("a user can have at most %d grants, and as many networks and tokens; "+
			"remove some with revoke, user from or token drop", maxOfUser)
	}
	return nil
}

// add imports roles and users from another set of rules, skipping the names that r already uses. It applies them
// as ordinary changes so that they are validated, and adds the roles first because grants refer to them. If a
// role name is already in use, imported users are granted the existing role.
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

// Free compares another set of rules with r. The first result contains the other set's users and roles whose
// names r does not use. The second result lists the users and roles that exist in both sets with different
// definitions. Identical entries appear in neither result.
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

// Names returns the sorted names of all custom roles and users, each prefixed with "role " or "user ".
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

// change applies c to u. It never modifies the user's slices in place, because older versions of the rules
// share them.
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

// including returns list with x appended unless list already contains x, which makes changes idempotent. It
// never writes to the underlying array of list.
func including[T comparable](list []T, x T) []T {
	if slices.Contains(list, x) {
		return list
	}
	return append(slices.Clip(list), x)
}

// Owner returns the user name to assign to an unauthenticated caller from the given address. It chooses the user
// whose networks contain the address with the longest prefix. In a tie, it chooses the name that sorts first. If
// no network contains the address, Owner returns Anonymous.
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

// PasswordOf returns the hash of a user's password, or "" if the user has no password.
func (r *Rules) PasswordOf(user string) string {
	if r == nil {
		return ""
	}
	return r.Users[user].Password
}

// Redacted returns the change as text, with hashes and certificates removed.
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
