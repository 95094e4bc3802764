package admin

import (
	"context"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/secrets"
	"github.com/arionkv/arion/ops/metacmd"
)

// Users, roles and grants form a single document, which the meta servers store. Clients send individual
// changes rather than the whole document, and the servers validate and apply them, so two administrators
// never overwrite each other's unrelated changes. New passwords and tokens never leave the client; only their
// hashes are sent.

type (
	// Rules are the users, roles and grants of a cluster. Use Rules.May to check whether a user has a right.
	Rules = acl.Rules
	// AccessChange describes one change to the Rules. Its Do field is one of the constants in package auth/acl.
	AccessChange = acl.Change
)

// Rules fetches the users, roles and grants, without credential hashes. It fails if the rules contain unknown
// fields, because ignoring a field could misrepresent a user's rights.
func (a *Admin) Rules(ctx context.Context) (*Rules, error) {
	return Call(ctx, a, metacmd.AccessShow)
}

// ChangeAccess applies an arbitrary change to the Rules, including changes to roles, quotas, networks and the
// OpenID Connect provider. Each replica server enforces the change after its next sync with the meta servers.
func (a *Admin) ChangeAccess(ctx context.Context, change AccessChange) error {
	_, err := Call(ctx, a, metacmd.AccessChange, change.Text())
	return err
}

// Grant grants a role to a user, creating the user if necessary. tables is a table name, a prefix followed by
// "*", or "*" alone for the whole cluster.
func (a *Admin) Grant(ctx context.Context, user, role, tables string) error {
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoGrant, User: user, Role: role, Tables: tables})
}

// Revoke removes a grant that was made by calling Grant with the same arguments.
func (a *Admin) Revoke(ctx context.Context, user, role, tables string) error {
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoRevoke, User: user, Role: role, Tables: tables})
}

// SetPassword sets the password of a user.
func (a *Admin) SetPassword(ctx context.Context, user, password string) error {
	if password == "" {
		return misuse("the password is empty", "")
	}
	hash, err := secrets.HashPassword(password)
	if err != nil {
		return misuse(err.Error(), "")
	}
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoPassword, User: user, Hash: hash})
}

// CreateToken creates and returns a token for a user. The servers store only its hash, so the token cannot be
// retrieved later.
func (a *Admin) CreateToken(ctx context.Context, user string) (string, error) {
	token, hash, err := secrets.NewToken()
	if err == nil {
		err = a.ChangeAccess(ctx, AccessChange{Do: acl.DoAddToken, User: user, Hash: hash})
	}
	if err != nil {
		return "", err
	}
	return token, nil
}

// DropToken revokes a token, including on connections that are already open. id is the token's ID as shown by
// Rules. An empty id is an error, because the servers would interpret it as all tokens.
func (a *Admin) DropToken(ctx context.Context, user, id string) error {
	if id == "" {
		return misuse("the id is empty", "run token list to see the ids")
	}
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoDropTokens, User: user, Token: id})
}

// DropUser deletes a user, including its grants, password, tokens and networks.
func (a *Admin) DropUser(ctx context.Context, user string) error {
	return a.ChangeAccess(ctx, AccessChange{Do: acl.DoDropUser, User: user})
}

// Identity is the caller's authenticated identity, as determined by the cluster.
type Identity struct {
	User    string `json:"user"`
	Checked bool   `json:"asked"` // whether the cluster enforces access control
}

// WhoAmI returns the caller's identity. It queries the servers, because the identity may come from a
// certificate, a token, a password or the client's network, and only the servers can determine which of these
// applies.
func (a *Admin) WhoAmI(ctx context.Context) (Identity, error) {
	who, err := Call(ctx, a, metacmd.WhoAmI)
	return Identity{User: who.User, Checked: who.Checked}, err
}
