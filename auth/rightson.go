package auth

import "github.com/arionkv/arion/auth/acl"

// RightsOn returns the rights that the caller has on at least a part of a table. The table "" stands for the cluster.
func (g *Guard) RightsOn(c *Caller, table string) acl.Rights {
	return rightsThat(func(right acl.Rights) bool {
		_, err := g.Parts(c, right, table)
		return err == nil
	})
}

// RightsAnywhere returns the rights that the caller has on tables of some name, which need not exist.
func (g *Guard) RightsAnywhere(c *Caller) acl.Rights {
	return rightsThat(func(right acl.Rights) bool { return g.MayAnywhere(c, right) })
}

func rightsThat(holds func(acl.Rights) bool) (held acl.Rights) {
	for right := acl.Read; right <= acl.Script; right <<= 1 {
		if holds(right) {
			held |= right
		}
	}
	return held
}
