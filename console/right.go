package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/internal/hostname"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/shell/command"
)

// This file decides who may do what through the console where nobody is asked who he is:
// everybody who reaches the port may look, as with any client, and who sits at the server
// itself may change things. Elsewhere the servers decide it by the login.

var (
	errName = errors.New("open the console by the server's IP address or as localhost: a cluster without logins " +
		"rejects host names, to prevent DNS rebinding attacks")
	errSite   = errors.New("cross-site requests are not allowed")
	errRemote = errors.New("this cluster has no logins, so the console accepts changes only from a browser on the server's own machine: use ssh -L, or the shell")
	crossing  = http.NewCrossOriginProtection()
)

// Access adjusts the rules for a cluster without logins. Nothing in it admits requests from other sites.
type Access struct {
	// Host is a name under which the console answers, besides IP addresses and localhost. The operator vouches that no
	// other site has it.
	Host string
	// RemoteChanges lets callers on other machines make changes.
	RemoteChanges bool
	// Refusal, if set, replaces the advice that those callers get otherwise.
	Refusal error
}

// SetAccess must be called before the first request.
func (c *Console) SetAccess(a Access) { c.logins.access = a }

// allowsHost takes the Host header of a request.
func (a Access) allowsHost(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	return hostname.IsAddress(host) || (a.Host != "" && strings.EqualFold(name, a.Host))
}

// mayRead rejects requests that another site may have caused the browser to send.
//
// The check of the Host header defends against DNS rebinding, in which an attacker points a domain
// at the server's address to get around the same-origin policy. Without logins, only IP addresses,
// localhost and Access.Host are therefore accepted. With logins any name is safe, because the
// browser sends the cookie only to the name that set it.
func (c *Console) mayRead(r *http.Request) error {
	if !c.logins.access.allowsHost(r.Host) && c.logins.authority == "" {
		return errName
	}
	if crossing.Check(r) != nil || strings.Contains(r.URL.Path, "/api/") && r.Header.Get("Sec-Fetch-Site") == "cross-site" {
		return errSite
	}
	return nil
}

// mayChange returns nil if the request may run commands that modify the cluster. The rights of an
// authenticated user are left to the servers. An anonymous request must come from the server's
// own machine and carry no proxy headers, since a local reverse proxy makes every client look local.
func (v *visitor) mayChange(r *http.Request) error {
	if v.named() || v.access.RemoteChanges {
		return nil
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !sameMachine(r, from.Addr()) || isProxied(r) {
		return cmp.Or(v.access.Refusal, errRemote)
	}
	return nil
}

// proxyHeaders begin the names of the headers that proxies add, in their canonical form.
var proxyHeaders = []string{
	"Forwarded", "Via", "X-Forwarded", "X-Real-Ip", "X-Client-Ip", "X-Original-", "X-Envoy-",
	"Cf-Connecting-Ip", "True-Client-Ip",
}

// isProxied cannot notice a proxy that adds no header.
func isProxied(r *http.Request) bool {
	for name := range r.Header {
		if slices.ContainsFunc(proxyHeaders, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			return true
		}
	}
	return false
}

// sameMachine reports whether a request came over loopback, or from the very address that it was
// sent to, which is how a machine reaches a server that does not listen on loopback.
func sameMachine(r *http.Request, from netip.Addr) bool {
	to, known := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return from.Unmap().IsLoopback() || known && to.AddrPort().Addr().Unmap() == from.Unmap()
}

// The commands of the shell that the console runs, by who may. What is in neither list
// touches files of the machine, belongs to a terminal, or takes longer than a page waits.
var (
	looking = commands(readVerbs + `,
		cluster events, cluster versions, hot_clients, hot_queries, group list, index list,
		table list, table show, table partitions, table stat, table rates, hot_keys, slow_log, envs get, envs list,
		shard list, compact status, cluster info, cluster plan, cluster status, cluster metas, node list, node drain_status, node check_stop, node disk,
		backup plans, bulk_load status, dup ls, job list, job show, doctor, ddd_diagnose, server_info, server_stat, help, use, hash, version, key encode, key decode`)
	changing = commands(writeVerbs + `,
		table create, table drop, table recall, table rename, table swap, table double, table replicas, table idempotent, envs set, envs del, envs clear,
		shard split, shard lead, shard add, shard remove, shard recover, balance, compact start, cluster level, cluster settings,
		node drain, node resume, node replace, node forget, node add_disk, node remove_disk, node move_to_disk,
		cluster add_meta, cluster remove_meta, cluster finalize, job cancel, detect_hotkey,
		group create, group reset, group owner, group delete, index create, index drop`)
	// onRecords are refused while contents are hidden. Writes too: their conditions and answers tell values.
	onRecords = commands(readVerbs + "," + writeVerbs + ", detect_hotkey")
	// namingKeys still run then, without the keys: these are often names or tokens.
	namingKeys = commands("hot_keys, slow_log, doctor, group list")
)

const (
	readVerbs = `get, exist, ttl, multi_get, multi_get_range, multi_get_sortkeys, sortkey_count, batch_get, scan, hash_scan, full_scan, count_data,
		query, select, explain select, explain query, bins get, bins scan`
	writeVerbs = `set, del, incr, expire, persist, multi_set, multi_del, multi_del_range, check_and_set, check_and_mutate, batch_set, batch_del, compare_exchange,
		update, delete, transaction, transaction_outcome, bins operate, bins del`
)

func commands(names string) map[string]bool {
	all := map[string]bool{}
	for _, name := range strings.Split(names, ",") {
		all[strings.TrimSpace(name)] = true
	}
	return all
}

// mayRun implements command.Session.Allow. verb is the canonical name, so aliases need no entries
// of their own. A command that is on neither list is refused, which keeps new shell commands out of
// the console until they are added here.
func (v *visitor) mayRun(r *http.Request, verb string) error {
	if onRecords[verb] {
		if err := v.maySeeRecords(r.Context()); err != nil {
			return err
		}
	}
	switch {
	case looking[verb]:
		return nil
	case changing[verb]:
		return v.mayChange(r)
	}
	return errors.New("this command is not available in the console: use the shell (arion shell --meta HOST:PORT)")
}

// hideContents is the cluster setting. The console does not change it: whoever is kept from records could switch it off.
const hideContents = "hide_contents"

var (
	errHidden = errors.New("this cluster hides records in the console: its setting " + hideContents + " is on")
	errUnhide = errors.New(hideContents +
		" cannot be changed in the console: use the shell (arion shell --meta HOST:PORT)")
)

// maySeeRecords returns nil if the cluster allows the console to show records. The setting is read
// on every call, and a failure to read it denies access.
func (v *visitor) maySeeRecords(ctx context.Context) error {
	cluster, err := v.ask(ctx)
	if err != nil {
		return err
	}
	hidden, err := admin.Call(ctx, cluster, metacmd.HidesContents)
	if refused, ok := errors.AsType[*admin.Refusal](err); ok && refused.Try != "" {
		return nil // these servers have no such setting
	}
	if err != nil {
		return fmt.Errorf("cannot determine whether this cluster hides records: %w", err)
	}
	if hidden {
		return errHidden
	}
	return nil
}

// unhides reports whether a command is about that setting.
func unhides(words []string) bool {
	return command.Name(words) == "cluster settings" && strings.Contains(strings.Join(words, " "), hideContents)
}
