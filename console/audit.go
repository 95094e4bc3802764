package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command"
)

// The console calls the cluster from the address of the server that hosts it, so the other servers log that
// address instead of the user's. The console therefore writes its own audit entries, which contain the user's
// address.

// An auditLog receives audit events. A nil auditLog discards them.
type auditLog func(auth.Event)

// AuditTo sets the audit log. It must be called before the first request.
func (c *Console) AuditTo(record func(auth.Event)) { c.logins.log = record }

// write adds the request's address and user to e, and logs it. v is nil if the caller is not logged in.
func (log auditLog) write(r *http.Request, v *visitor, e auth.Event) {
	if log == nil {
		return
	}
	if isRefusal(e.Err) {
		e.Err = fmt.Errorf("%w: %w", acl.ErrRefused, e.Err)
	}
	e.Remote, e.Stranger = r.RemoteAddr, v == nil
	e.User = v.userName(context.WithoutCancel(r.Context()))
	log(e)
}

func isRefusal(err error) bool {
	return errors.Is(err, client.ErrDenied) || errors.Is(err, errNoLogin) || errors.Is(err, errRemoteChange)
}

// userName returns the visitor's user name. Only the servers can map a token to its user, so the name is
// fetched from them and cached.
func (v *visitor) userName(ctx context.Context) string {
	if v == nil || !v.named() {
		return acl.Anonymous
	}
	if name := v.user.Load(); name != nil {
		return *name
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if cluster, err := v.ask(ctx); err == nil {
		if who, err := cluster.WhoAmI(ctx); err == nil {
			v.user.Store(&who.User)
			return who.User
		}
	}
	return cmp.Or(v.proof.User, "unknown")
}

// auditCommand writes a command to the audit log if the command changes something, reads records, or was denied.
// A command's arguments may contain secrets, so an argument is logged only if it is the name of a setting.
func (v *visitor) auditCommand(r *http.Request, words []string, a *runAnswer) {
	verb := command.Name(words)
	if !changing[verb] && !onRecords[verb] && a.Exit != cli.ExitRefused {
		return
	}
	e := auth.Event{Call: "console " + verb, Table: a.Table}
	if !onRecords[verb] {
		e.Settings = settingsAmong(strings.FieldsFunc(strings.Join(words, " "), func(c rune) bool {
			return c == ' ' || c == '=' || c == ','
		}))
	}
	if a.Exit == cli.ExitRefused {
		e.Err = acl.ErrRefused
	} else if a.Exit != cli.ExitOK {
		e.Err = fmt.Errorf("exit status %d", a.Exit)
	}
	v.log.write(r, v, e)
}

// settingsAmong returns the table setting names that occur in words, without duplicates, in the order of
// setting.All.
func settingsAmong(words []string) (names []string) {
	for _, s := range setting.All {
		if slices.Contains(words, s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}
