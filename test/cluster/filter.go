package cluster

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

// CanDrop reports whether Drop works here. It needs namespaces and nftables.
func (n *Networked) CanDrop() bool { return n.CanCut() && n.PassAll() == nil }

// Drop loses the IP packets of more than so many bytes that one server sends to others. They are lost at
// the receiver, so the sender's TCP learns of it only by silence, and ARP goes on working.
func (n *Networked) Drop(from string, to []string, overBytes int) error {
	var errs []error
	for _, name := range to {
		if name != from {
			errs = append(errs, n.nft(name, fmt.Sprintf(`table ip faults {
				chain in { type filter hook input priority 0; ip saddr %s meta length > %d drop; }
			}`, n.host(from).ip, overBytes)))
		}
	}
	return errors.Join(errs...)
}

// PassAll ends every Drop.
func (n *Networked) PassAll() error {
	var errs []error
	for _, name := range n.Names() {
		errs = append(errs, n.nft(name, "flush ruleset"))
	}
	return errors.Join(errs...)
}

// nft runs a script of nftables in the namespace of a server.
func (n *Networked) nft(name, script string) error {
	cmd := exec.Command("ip", "netns", "exec", n.host(name).space, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(script)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft on %s: %w: %s", name, err, out)
	}
	return nil
}
